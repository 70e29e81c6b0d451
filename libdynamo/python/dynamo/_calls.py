"""The steps of each request. The blocking client and that for asyncio differ only in how they wait."""
import ctypes
import inspect
import math
import operator
import warnings
from collections.abc import Awaitable, Callable, Container, Iterable, Mapping
from typing import Any

from . import _native as native
from ._native import Call, Error, Handle, Options, copy, lib
from ._steps import Steps
from ._values import (Data, Got, Resolver, Seconds, Ttl, context_of, encoded, got_of, milliseconds,
                      number_of, options, rule_command, seconds, values_of)


class Lock:
    """A lock that was acquired. `token` is its fencing token."""

    def __init__(self, call: Call) -> None:
        self.token = number_of(call)
        self._call = call

    @property
    def held(self) -> bool:
        return bool(lib.dynamo_is_held(self._call.future))


class BaseClient:
    """Without seeds, the settings are those of the tools: $DYN_SEEDS, else the profile.
    With `resend=False` a write whose outcome is unknown is not resent."""

    def __init__(self, seeds: str | Iterable[str] | None = None, *, profile: str | None = None,
                 timeout: Seconds | None = None, resend: bool = True) -> None:
        if seeds is not None and not isinstance(seeds, str):
            seeds = ",".join(seeds)
        self._settings = (None if seeds is None else seeds.encode(),
                          None if profile is None else profile.encode(),
                          options(0 if resend else native.NO_RESEND, timeout=timeout))
        self._handle: Handle | None = self._open()
        self._has_warned = False

    def close(self) -> None:
        """Requests that have begun go on."""
        self._handle = None

    def _open(self) -> Handle:
        pointer = ctypes.c_void_p()
        Call(lib.dynamo_open(*self._settings, pointer)).checked()
        return Handle(pointer.value, lib.dynamo_close)

    def _waits(self) -> int:
        """Returns the flags of a single request for which the caller will wait at once."""
        return 0

    def _keyed(self, key: Data) -> tuple[Handle, bytes, int]:
        if (handle := self._handle) is None:
            raise ValueError("the client is closed")
        # The finalizers of a cycle run in any order, and a later one may still need the client.
        if not handle._as_parameter_:
            handle = self._handle = self._open()
        key = encoded(key)
        return handle, key, len(key)


def require(client: BaseClient, prefix: Data, *, last_write_wins: bool = False,
            consistent: bool = False, timeout: Seconds | None = None) -> Steps[None]:
    """Raises Error, with the command that sets the rule, unless all keys with the prefix are so."""
    flags = last_write_wins * native.LAST_WRITE_WINS | consistent * native.CONSISTENT
    yield (call := Call(lib.dynamo_require(*client._keyed(prefix), options(flags, timeout=timeout))))
    call.checked()


def get(client: BaseClient, key: Data, *, r: int = 0, timeout: Seconds | None = None) -> Steps[Got]:
    """Returns all values of the key, and the context for the next write."""
    keyed = client._keyed(key)
    yield (call := Call(lib.dynamo_get(*keyed, options(client._waits(), r, timeout=timeout))))
    return got_of(call, keyed[1])


def value(client: BaseClient, key: Data, resolve: Resolver | None = None, *, r: int = 0,
          timeout: Seconds | None = None) -> Steps[bytes | None]:
    """Returns the one value of the key, or None. Siblings go to `resolve`, or raise Conflict."""
    keyed = client._keyed(key)
    yield (call := Call(lib.dynamo_get(*keyed, options(client._waits(), r, timeout=timeout))))
    return Got(keyed[1], values_of(call), b"").value(resolve)


def put(client: BaseClient, key: Data, value: Data, *, context: bytes | None = None,
        ttl: Ttl | None = None, keep_ttl: bool = False, blind: bool = False, overwrite: bool = False,
        if_absent: bool = False, w: int = 0, timeout: Seconds | None = None) -> Steps[bytes]:
    """Stores the value in place of what the context covers, and returns a new context.
    `keep_ttl` keeps the expiry of the values that it replaces.
    `if_absent` has one winner only on a strongly consistent key."""
    if keep_ttl and ttl is not None:
        raise ValueError("keep_ttl goes without ttl")
    flags = blind * native.BLIND | overwrite * native.OVERWRITE | if_absent * native.IF_ABSENT
    flags |= native.KEEP_TTL if keep_ttl else 0
    value = encoded(value)
    if if_absent and not client._has_warned:
        try:
            yield from require(client, key, consistent=True, timeout=timeout)
        except Error as error:
            if error.code != "refused":
                raise
            client._has_warned = True
            warnings.warn("several writers at once can all win if_absent; for one winner: " +
                          rule_command(encoded(key), "--consistent"), RuntimeWarning, stacklevel=4)
    yield (call := Call(lib.dynamo_put(*client._keyed(key), value, len(value),
                                       options(flags | client._waits(), 0, w, timeout, ttl, context))))
    return context_of(call)


def delete(client: BaseClient, key: Data, *, context: bytes | None = None, w: int = 0,
           timeout: Seconds | None = None) -> Steps[bool]:
    """Returns whether the key had a value."""
    yield (call := Call(lib.dynamo_del(*client._keyed(key),
                                       options(client._waits(), 0, w, timeout, context=context))))
    return bool(number_of(call))


def touch(client: BaseClient, key: Data, ttl: Ttl | None, *, w: int = 0,
          timeout: Seconds | None = None) -> Steps[bool]:
    """Gives the key a new TTL, or none, and returns whether it has a value.
    It never undoes a concurrent write or delete."""
    flags = client._waits() | (native.PERSIST if ttl is None else 0)
    yield (call := Call(lib.dynamo_touch(*client._keyed(key), options(flags, 0, w, timeout, ttl))))
    return bool(number_of(call))


def add(client: BaseClient, key: Data, by: int = 1, *, replace: bool = False,
        ttl: Ttl | None = None, w: int = 0, timeout: Seconds | None = None) -> Steps[int]:
    """Adds to a counter and returns its total. With `replace` the counter starts anew at `by`."""
    if not -1 << 63 <= operator.index(by) < 1 << 63:
        raise OverflowError("a counter has 64 bits")
    flags = client._waits() | replace * native.SET
    yield (call := Call(lib.dynamo_add(*client._keyed(key), by, options(flags, 0, w, timeout, ttl))))
    return number_of(call)


def compare_and_set(client: BaseClient, key: Data, value: Data, context: bytes | None, *,
                    ttl: Ttl | None = None, timeout: Seconds | None = None) -> Steps[bytes]:
    """Stores the value if the key has not changed since the context was read, or, with None, if it
    is absent; else raises Conflict. The key has to be strongly consistent."""
    value = encoded(value)
    yield (call := Call(lib.dynamo_compare_and_set(
        *client._keyed(key), value, len(value), options(timeout=timeout, ttl=ttl, context=context))))
    return context_of(call)


def each_key(keys: Iterable[Data]) -> list[bytes]:
    if isinstance(keys, (str, bytes)):
        raise TypeError("give a list of keys, not one key")
    return [encoded(key) for key in keys]


def all_of(calls: list[Call], writes: bool, tolerated: Container[str] = ()) -> Steps[None]:
    """Waits for all. An error says "no" only if none of them can have written.
    Errors with a `tolerated` code are left to the caller."""
    try:
        for call in calls:
            yield call
    except BaseException:
        for call in calls:
            call.abandon()
        raise
    for call in calls:
        try:
            call.checked()
        except Error as error:
            if error.code in tolerated:
                continue
            if not (writes and any(lib.dynamo_applied(other.future) for other in calls)):
                raise
            raise type(error)(f"{error}; other keys may be written", error.code, "maybe") from None


def get_many(client: BaseClient, keys: Iterable[Data], *, r: int = 0,
             timeout: Seconds | None = None) -> Steps[list[Got]]:
    """Reads the keys side by side, and returns them in their order."""
    names, given = each_key(keys), options(r=r, timeout=timeout)
    calls = [Call(lib.dynamo_get(*client._keyed(key), given)) for key in names]
    yield from all_of(calls, False)
    return list(map(got_of, calls, names))


def start_puts(client: BaseClient, pairs: Mapping[Any, Data], given: Options | None) -> list[Call]:
    items = [(encoded(key), encoded(data)) for key, data in pairs.items()]
    return [Call(lib.dynamo_put(*client._keyed(key), data, len(data), given)) for key, data in items]


def put_many(client: BaseClient, pairs: Mapping[Any, Data], *, ttl: Ttl | None = None,
             overwrite: bool = False, w: int = 0, timeout: Seconds | None = None) -> Steps[None]:
    """Stores each value under its key, side by side; not atomically."""
    given = options(overwrite * native.OVERWRITE, 0, w, timeout, ttl)
    yield from all_of(start_puts(client, pairs, given), True)


def delete_many(client: BaseClient, keys: Iterable[Data], *, w: int = 0,
                timeout: Seconds | None = None) -> Steps[int]:
    """Deletes the keys side by side, and returns how many had a value."""
    given = options(w=w, timeout=timeout)
    calls = [Call(lib.dynamo_del(*client._keyed(key), given)) for key in each_key(keys)]
    yield from all_of(calls, True)
    return sum(map(number_of, calls))


def update(client: BaseClient, key: Data,
           function: Callable[[bytes | None], Data | Awaitable[Data]], *,
           resolve: Resolver | None = None, ttl: Ttl | None = None, persist: bool = False,
           timeout: Seconds | None = None) -> Steps[bytes]:
    """Stores what the function makes of the old value, and returns it. No concurrent update is
    lost, and the TTL is kept. The function runs in the caller's thread or task, perhaps several
    times. That of an AsyncClient may be async."""
    keyed = client._keyed(key)
    call = Call(lib.dynamo_update_begin(
        *keyed, options(persist * native.PERSIST, timeout=timeout, ttl=ttl)))
    try:
        yield call
        while lib.dynamo_wants_value(call.future):
            made: Any = function(Got(keyed[1], values_of(call), b"").value(resolve))
            data = encoded((yield made) if inspect.isawaitable(made) else made)
            yield (call := Call(lib.dynamo_update_with(call.future, data, len(data))))
        return values_of(call)[0]
    finally:
        call.abandon()


def lock(client: BaseClient, name: Data, ttl: Seconds | None, wait: Seconds | None) -> Call:
    limit = math.inf if wait is None else seconds(wait)
    if not limit >= 0:
        raise ValueError(f"wait is a number of seconds from 0, or None; not {wait!r}")
    return Call(lib.dynamo_lock(*client._keyed(name), options(
        native.NO_WAIT if limit == 0 else 0, timeout=limit if 0 < limit < math.inf else None, ttl=ttl)))


def ready(call: Call) -> Steps[Call]:
    yield call
    call.checked()
    return call


def unlock(held: Call) -> Steps[Call]:
    return ready(Call(lib.dynamo_unlock(held.future)))


class BaseCursor:
    """A wait that is interrupted loses nothing: the next one goes on with the same call."""

    def __init__(self, start: Any, client: BaseClient, prefix: Data, given: Any,
                 timeout: Seconds | None) -> None:
        self._timeout = milliseconds("timeout", timeout) / 1000 or None
        pointer = ctypes.c_void_p()
        self._opened = Call(start(*client._keyed(prefix), given, pointer))
        self._handle: Handle | None = Handle(pointer.value, lib.dynamo_cursor_close)
        self._pending: Call | None = None

    def close(self) -> None:
        """Ends the iteration, also in another thread."""
        self._handle = None
        pending, self._pending = self._pending, None
        if pending is not None:
            pending.abandon()

    def _next(self) -> Call | None:
        if self._pending is None and (handle := self._handle) is not None:
            self._pending = Call(lib.dynamo_next(handle))
        return self._pending if self._handle is not None else None

    def _take(self, call: Call) -> Got | None:
        if self._handle is None:
            return None
        if not lib.dynamo_wait(call.future, 0):
            raise Error(f"nothing has come within {self._timeout} s; the cursor can go on", "timed_out")
        self._pending = None
        got = got_of(call, copy(lib.dynamo_key(call.future)))
        got.token = copy(lib.dynamo_token(call.future)).decode()
        return got if got.key else None


def scan_options(values: bool) -> Options | None:
    return options(0 if values else native.KEYS_ONLY)


def watch_options(since: str, current: bool) -> Options | None:
    return options(current * native.CURRENT, context=since.encode())

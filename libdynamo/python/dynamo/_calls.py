"""Starts each request. The blocking client and that for asyncio differ only in how they wait."""
import ctypes
import math
import operator
import weakref
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from . import _native as native
from ._native import Call, Conflict, Handle, Options, copy, lib

Data = bytes | bytearray | memoryview | str
Resolver = Callable[[list[bytes]], Data]


@dataclass(slots=True)
class Got:
    """The state of a key: no value if it is absent, several if it has siblings."""
    key: bytes
    values: list[bytes]
    context: bytes
    token: str = ""  # of a watch: where another one continues

    def value(self, resolve: Resolver | None = None) -> bytes | None:
        """Returns the one value, or None. Siblings go to `resolve`, or raise Conflict."""
        if len(self.values) <= 1:
            return self.values[0] if self.values else None
        if resolve is None:
            raise Conflict(f"{self.key!r} has {len(self.values)} siblings; give a resolver",
                           "conflict")
        return encoded(resolve(self.values))


class Lock:
    """A lock that was acquired. `token` is its fencing token."""

    def __init__(self, call: Call[int]) -> None:
        self.token = call.result()
        self._call = call

    @property
    def held(self) -> bool:
        return bool(lib.dynamo_is_held(self._call.future))


class Base:
    """Without seeds, the settings are those of the tools: $DYN_SEEDS, else the profile.
    With `resend=False` a write whose outcome is unknown is not resent."""

    def __init__(self, seeds: str | Iterable[str] | None = None, *, profile: str | None = None,
                 timeout: float | None = None, resend: bool = True) -> None:
        if seeds is not None and not isinstance(seeds, str):
            seeds = ",".join(seeds)
        pointer = ctypes.c_void_p()
        opened = lib.dynamo_open(None if seeds is None else seeds.encode(),
                                 None if profile is None else profile.encode(),
                                 options(0 if resend else native.NO_RESEND, timeout=timeout),
                                 pointer)
        Call(opened, nothing).result()
        self._handle: Handle | None = Handle(pointer.value, lib.dynamo_close)

    def close(self) -> None:
        """Requests that have begun go on."""
        self._handle = None

    def _keyed(self, key: Data) -> tuple[Handle, bytes, int]:
        if (handle := self._handle) is None:
            raise ValueError("the client is closed")
        key = encoded(key)
        return handle, key, len(key)


def encoded(data: Data) -> bytes:
    if isinstance(data, bytes):
        return data
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"keys and values are bytes or str, not {type(data).__name__}")


def milliseconds(name: str, seconds: float | None) -> int:
    if seconds is not None and not 0 < seconds < 1e12:
        raise ValueError(f"{name} is a number of seconds above 0, or None; not {seconds!r}")
    return 0 if seconds is None else math.ceil(seconds * 1000)


def options(flags: int = 0, r: int = 0, w: int = 0, timeout: float | None = None,
            ttl: float | None = None, context: bytes | None = None) -> Options | None:
    if not (flags or r or w) and timeout is None and ttl is None and context is None:
        return None
    if not (0 <= r < 1 << 16 and 0 <= w < 1 << 16):
        raise ValueError("r and w are numbers of replicas")
    return Options(flags, r, w, milliseconds("timeout", timeout), milliseconds("ttl", ttl),
                   context, len(context or b""))


def nothing(call: Call[None]) -> None:
    return None


def number(call: Call[int]) -> int:
    return int(lib.dynamo_number(call.future))


def context_of(call: Call[Any]) -> bytes:
    return copy(lib.dynamo_context(call.future))


def got_of(call: Call[Any], key: bytes) -> Got:
    future = call.future
    return Got(key, [copy(lib.dynamo_value(future, index))
                     for index in range(lib.dynamo_count(future))], context_of(call))


def get(client: Base, key: Data, *, r: int = 0, timeout: float | None = None) -> Call[Got]:
    """Returns all values of the key, and the context for the next write."""
    keyed = client._keyed(key)
    return Call(lib.dynamo_get(*keyed, options(r=r, timeout=timeout)),
                lambda call: got_of(call, keyed[1]))


def value(client: Base, key: Data, resolve: Resolver | None = None, *, r: int = 0,
          timeout: float | None = None) -> Call[bytes | None]:
    """Returns the one value of the key, or None. Siblings go to `resolve`, or raise Conflict."""
    keyed = client._keyed(key)
    return Call(lib.dynamo_get(*keyed, options(r=r, timeout=timeout)),
                lambda call: got_of(call, keyed[1]).value(resolve))


def put(client: Base, key: Data, value: Data, *, context: bytes | None = None,
        ttl: float | None = None, blind: bool = False, overwrite: bool = False,
        if_absent: bool = False, w: int = 0, timeout: float | None = None) -> Call[bytes]:
    """Stores the value in place of what the context covers, and returns a new context."""
    flags = blind * native.BLIND | overwrite * native.OVERWRITE | if_absent * native.IF_ABSENT
    value = encoded(value)
    return Call(lib.dynamo_put(*client._keyed(key), value, len(value),
                               options(flags, 0, w, timeout, ttl, context)), context_of)


def delete(client: Base, key: Data, *, context: bytes | None = None, w: int = 0,
           timeout: float | None = None) -> Call[bool]:
    """Returns whether the key had a value."""
    return Call(lib.dynamo_del(*client._keyed(key), options(w=w, timeout=timeout, context=context)),
                lambda call: bool(lib.dynamo_number(call.future)))


def add(client: Base, key: Data, by: int = 1, *, replace: bool = False, ttl: float | None = None,
        w: int = 0, timeout: float | None = None) -> Call[int]:
    """Adds to a counter and returns its total. With `replace` the counter starts anew at `by`."""
    if not -1 << 63 <= operator.index(by) < 1 << 63:
        raise OverflowError("a counter has 64 bits")
    return Call(lib.dynamo_add(*client._keyed(key), by,
                               options(replace * native.SET, 0, w, timeout, ttl)), number)


def compare_and_set(client: Base, key: Data, value: Data, context: bytes | None, *,
                    ttl: float | None = None, timeout: float | None = None) -> Call[bytes]:
    """Stores the value if the key has not changed since the context was read, or, with None, if it
    is absent; else raises Conflict. The key has to be strongly consistent."""
    value = encoded(value)
    return Call(lib.dynamo_compare_and_set(*client._keyed(key), value, len(value),
                                           options(timeout=timeout, ttl=ttl, context=context)),
                context_of)


# One C function for all updates: the garbage collector could free one of each while it runs.
UPDATES: "weakref.WeakValueDictionary[int, Callable[..., int]]" = weakref.WeakValueDictionary()
RUN_UPDATE = native.UpdateFunction(
    lambda user, *arguments: compute(*arguments) if (compute := UPDATES.get(user)) else 1)


def update(client: Base, key: Data, function: Callable[[bytes | None], Data], *,
           resolve: Resolver | None = None, ttl: float | None = None,
           persist: bool = False) -> Call[bytes]:
    """Stores what the function makes of the old value, and returns it. No concurrent update is
    lost, and the TTL is kept. The function runs in another thread, perhaps several times."""
    keyed = client._keyed(key)
    raised: list[BaseException] = []
    results = [b""]

    def compute(values: Any, count: int, result: Any) -> int:
        try:
            got = Got(keyed[1], [copy(values[index]) for index in range(count)], b"")
            results[0] = encoded(function(got.value(resolve)))
        except BaseException as error:
            raised.append(error)
            return 1
        result[0] = native.Bytes(ctypes.cast(ctypes.c_char_p(results[0]), ctypes.c_void_p),
                                 len(results[0]))
        return 0

    UPDATES[id(compute)] = compute
    call: Call[bytes] = Call(
        lib.dynamo_update(*keyed, RUN_UPDATE, id(compute),
                          options(persist * native.PERSIST, ttl=ttl)),
        lambda call: copy(lib.dynamo_value(call.future, 0)))
    call.kept, call.raised = compute, raised
    return call


def lock(client: Base, name: Data, ttl: float | None, wait: float | None) -> Call[int]:
    if wait is not None and not wait >= 0:
        raise ValueError(f"wait is a number of seconds from 0, or None; not {wait!r}")
    flags = native.NO_WAIT if wait == 0 else 0
    wait = None if wait == math.inf else wait
    return Call(lib.dynamo_lock(*client._keyed(name), options(flags, timeout=wait or None, ttl=ttl)),
                number)


def unlock(held: Lock) -> Call[None]:
    return Call(lib.dynamo_unlock(held._call.future), nothing)


class CursorBase:
    """A wait that is interrupted loses nothing: the next one goes on with the same call."""

    def __init__(self, start: Any, client: Base, prefix: Data, given: Options | None) -> None:
        pointer = ctypes.c_void_p()
        self._opened: Call[str] = Call(start(*client._keyed(prefix), given, pointer), token_of)
        self._handle: Handle | None = Handle(pointer.value, lib.dynamo_cursor_close)
        self._pending: Call[Got] | None = None

    def close(self) -> None:
        """Ends the iteration, also in another thread."""
        pending, self._handle, self._pending = self._pending, None, None
        if pending is not None:
            lib.dynamo_cancel(pending.future)

    def _next(self) -> Call[Got] | None:
        if self._pending is None and (handle := self._handle) is not None:
            self._pending = Call(lib.dynamo_next(handle), item_of)
        return self._pending if self._handle is not None else None

    def _take(self, call: Call[Got]) -> Got | None:
        self._pending = None
        got = None if self._handle is None else call.result()
        return got if got is not None and got.key else None


def token_of(call: Call[Any]) -> str:
    return copy(lib.dynamo_token(call.future)).decode()


def item_of(call: Call[Got]) -> Got:
    got = got_of(call, copy(lib.dynamo_key(call.future)))
    got.token = token_of(call)
    return got


def scan_options(values: bool) -> Options | None:
    return options(0 if values else native.KEYS_ONLY)


def watch_options(since: str, current: bool) -> Options | None:
    return options(current * native.CURRENT, context=since.encode())

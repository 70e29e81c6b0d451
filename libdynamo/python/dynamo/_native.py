"""dynamo.h through ctypes, which releases the GIL during each call."""
import ctypes
import os
from collections.abc import Callable
from ctypes import POINTER, c_char_p, c_int, c_int64, c_size_t, c_void_p
from pathlib import Path
from typing import Any, Literal

Applied = Literal["no", "maybe", "yes"]
APPLIED: tuple[Applied, ...] = ("no", "maybe", "yes")
BLIND, OVERWRITE, IF_ABSENT, SET, PERSIST, NO_WAIT, KEYS_ONLY, CURRENT = (1 << n for n in range(8))
NO_RESEND, LAST_WRITE_WINS, CONSISTENT, MAY_BLOCK, KEEP_TTL, EXPIRE_AT = (1 << n for n in range(8, 14))


class Error(Exception):
    """A request has failed. `applied` says whether a write may have taken effect."""

    def __init__(self, message: str, code: str, applied: Applied = "no") -> None:
        super().__init__(message, code, applied)
        self.code = code
        self.applied = applied

    def __str__(self) -> str:
        return str(self.args[0])

    @property
    def retryable(self) -> bool:
        """Whether the same request can succeed later. Look at `applied` before you repeat it."""
        return self.code in RETRYABLE


class Conflict(Error):
    """The key has siblings, has changed or exists; or the lock is held by another, or was lost."""


class Bytes(ctypes.Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t)]


class Options(ctypes.Structure):
    _fields_ = [("flags", ctypes.c_uint32), ("r", ctypes.c_uint16), ("w", ctypes.c_uint16),
                ("timeout_ms", ctypes.c_uint64), ("ttl_ms", ctypes.c_uint64),
                ("context", c_char_p), ("context_size", c_size_t),
                ("reserved", ctypes.c_uint64 * 4)]


def load() -> ctypes.CDLL:
    own = Path(__file__).with_name("libdynamo.so")
    name = os.environ.get("DYNAMO_LIBRARY") or (str(own) if own.exists() else "libdynamo.so.3")
    try:
        library = ctypes.CDLL(name)
    except OSError as error:
        raise ImportError(f"{error}; install the packages libzmq5, libmd0 and libxxhash0, "
                          "and libdynamo3 unless this package came from a wheel; "
                          "or set DYNAMO_LIBRARY to a libdynamo.so") from None
    handle, options, out = c_void_p, POINTER(Options), POINTER(c_void_p)
    keyed = [handle, c_char_p, c_size_t]
    signatures: list[tuple[str, Any, list[Any]]] = [
        ("open", handle, [c_char_p, c_char_p, options, out]),
        ("get del lock touch require update_begin", handle, [*keyed, options]),
        ("put compare_and_set", handle, [*keyed, c_char_p, c_size_t, options]),
        ("add", handle, [*keyed, c_int64, options]),
        ("update_with", handle, keyed),
        ("scan watch", handle, [*keyed, options, out]),
        ("unlock next queue_take", handle, [handle]),
        ("close cursor_close abandon free queue_close", None, [handle]),
        ("is_held wants_value code applied queue_fd", c_int, [handle]),
        ("wait", c_int, [handle, c_int64]),
        ("message", c_char_p, [handle]),
        ("count", c_size_t, [handle]),
        ("value", Bytes, [handle, c_size_t]),
        ("context key token", Bytes, [handle]),
        ("number", c_int64, [handle]),
        ("timestamp_ms ttl_ms", c_int64, [handle, c_size_t]),
        ("is_retryable", c_int, [c_int]),
        ("version", c_char_p, []),
        ("code_name", c_char_p, [c_int]),
        ("queue_open", handle, []),
        ("notify", None, [handle, handle]),
    ]
    for names, result, arguments in signatures:
        for one in names.split():
            if (function := getattr(library, f"dynamo_{one}", None)) is None:
                raise ImportError(f"{name} is older than this package; upgrade it")
            function.restype, function.argtypes = result, arguments
    return library


lib = load()
RETRYABLE = {lib.dynamo_code_name(code).decode() for code in range(64) if lib.dynamo_is_retryable(code)}


def copy(found: Bytes) -> bytes:
    return ctypes.string_at(found.data, found.size)


class Handle:
    """Frees a pointer of the library when nothing refers to it any more, so never during a call."""
    __slots__ = ("_as_parameter_", "free")

    def __init__(self, pointer: int | None, free: Callable[[int | None], None]) -> None:
        self._as_parameter_ = c_void_p(pointer)
        self.free = free

    def __del__(self) -> None:
        # Another finalizer may still come by.
        pointer, self._as_parameter_.value = self._as_parameter_.value, None
        self.free(pointer)


class Call:
    """A future of the library. Only its memory waits for the garbage collector."""
    __slots__ = ("future", "free")

    def __init__(self, future: int | None) -> None:
        self.future = future
        self.free = lib.dynamo_free  # the module may be gone when the interpreter ends

    def __del__(self) -> None:
        future, self.future = self.future, None
        self.free(future)

    def abandon(self) -> None:
        lib.dynamo_abandon(self.future)

    def checked(self) -> int | None:
        """Returns the future, or raises its error."""
        if code := lib.dynamo_code(self.future):
            name = lib.dynamo_code_name(code).decode()
            raise (Conflict if name in ("conflict", "exists") else Error)(
                lib.dynamo_message(self.future).decode(errors="replace"), name,
                APPLIED[lib.dynamo_applied(self.future)])
        return self.future


class Waiters:
    """The tasks or greenlets of one event loop that wait for futures, over one descriptor."""

    def __init__(self) -> None:
        if (pointer := lib.dynamo_queue_open()) is None:
            raise Error("this process has too many open files; raise its limit (ulimit -n)",
                        "unreachable")
        self.queue = Handle(pointer, lib.dynamo_queue_close)
        self.descriptor: int = lib.dynamo_queue_fd(self.queue)
        self.waiting: dict[int | None, Callable[[], object]] = {}

    def add(self, call: Call, wake: Callable[[], object]) -> None:
        if call.future in self.waiting:
            raise RuntimeError("another task waits for the next item of this cursor")
        self.waiting[call.future] = wake
        lib.dynamo_notify(call.future, self.queue)

    def wake(self) -> None:
        while future := lib.dynamo_queue_take(self.queue):
            if (wake := self.waiting.get(future)) is not None:
                wake()

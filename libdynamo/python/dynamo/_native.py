"""dynamo.h through ctypes, which releases the GIL during each call."""
import ctypes
import os
from collections.abc import Callable
from ctypes import POINTER, c_char_p, c_int, c_int64, c_size_t, c_void_p
from pathlib import Path
from typing import Any, Generic, Literal, TypeVar

T = TypeVar("T")
Applied = Literal["no", "maybe", "yes"]
APPLIED: tuple[Applied, ...] = ("no", "maybe", "yes")
BLIND, OVERWRITE, IF_ABSENT, SET, PERSIST, NO_WAIT, KEYS_ONLY, CURRENT = (1 << n for n in range(8))
NO_RESEND = 1 << 8


class Error(Exception):
    """A request has failed. `applied` says whether a write may have taken effect."""

    def __init__(self, message: str, code: str, applied: Applied = "no") -> None:
        super().__init__(message, code, applied)
        self.code = code
        self.applied = applied

    def __str__(self) -> str:
        return str(self.args[0])


class Conflict(Error):
    """The key has siblings, has changed or exists; or the lock is held by another, or was lost."""


class Bytes(ctypes.Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t)]


class Options(ctypes.Structure):
    _fields_ = [("flags", ctypes.c_uint32), ("r", ctypes.c_uint16), ("w", ctypes.c_uint16),
                ("timeout_ms", ctypes.c_uint64), ("ttl_ms", ctypes.c_uint64),
                ("context", c_char_p), ("context_size", c_size_t),
                ("reserved", ctypes.c_uint64 * 4)]


UpdateFunction = ctypes.CFUNCTYPE(c_int, c_void_p, POINTER(Bytes), c_size_t, POINTER(Bytes))


def load() -> ctypes.CDLL:
    own = Path(__file__).with_name("libdynamo.so")
    name = os.environ.get("DYNAMO_LIBRARY") or (str(own) if own.exists() else "libdynamo.so.2")
    try:
        library = ctypes.CDLL(name)
    except OSError as error:
        raise ImportError(f"{error}; install the packages libzmq5, libmd0 and libxxhash0, "
                          "and libdynamo2 unless this package came from a wheel") from None
    handle, options, out = c_void_p, POINTER(Options), POINTER(c_void_p)
    keyed = [handle, c_char_p, c_size_t]
    signatures: list[tuple[str, Any, list[Any]]] = [
        ("open", handle, [c_char_p, c_char_p, options, out]),
        ("get del lock", handle, [*keyed, options]),
        ("put compare_and_set", handle, [*keyed, c_char_p, c_size_t, options]),
        ("add", handle, [*keyed, c_int64, options]),
        ("update", handle, [*keyed, UpdateFunction, c_void_p, options]),
        ("scan watch", handle, [*keyed, options, out]),
        ("unlock next queue_take", handle, [handle]),
        ("close cursor_close cancel free queue_close", None, [handle]),
        ("is_held code applied queue_fd", c_int, [handle]),
        ("wait", c_int, [handle, c_int64]),
        ("message", c_char_p, [handle]),
        ("count", c_size_t, [handle]),
        ("value", Bytes, [handle, c_size_t]),
        ("context key token", Bytes, [handle]),
        ("number", c_int64, [handle]),
        ("code_name", c_char_p, [c_int]),
        ("queue_open", handle, []),
        ("notify", None, [handle, handle]),
    ]
    for names, result, arguments in signatures:
        for one in names.split():
            function = getattr(library, f"dynamo_{one}")
            function.restype, function.argtypes = result, arguments
    return library


lib = load()


def copy(found: Bytes) -> bytes:
    return ctypes.string_at(found.data, found.size)


class Handle:
    """Frees a pointer of the library when nothing refers to it any more, so never during a call."""
    __slots__ = ("_as_parameter_", "free")

    def __init__(self, pointer: int | None, free: Callable[[int | None], None]) -> None:
        self._as_parameter_ = c_void_p(pointer)
        self.free = free

    def __del__(self) -> None:
        self.free(self._as_parameter_.value)


class Call(Generic[T]):
    """A future of the library, and what makes its result."""
    __slots__ = ("future", "read", "raised", "kept", "free")

    def __init__(self, future: int | None, read: Callable[["Call[T]"], T]) -> None:
        self.future = future
        self.read = read
        self.raised: list[BaseException] | None = None  # by a function of the program
        self.kept: object = None  # what the library may use until the future is freed
        self.free = lib.dynamo_free  # the module may be gone when the interpreter ends

    def __del__(self) -> None:
        self.free(self.future)

    def result(self) -> T:
        if code := lib.dynamo_code(self.future):
            applied = APPLIED[lib.dynamo_applied(self.future)]
            # The function's own exception would hide that an earlier run may have been stored.
            if self.raised and applied == "no":
                raise self.raised.pop()
            name = lib.dynamo_code_name(code).decode()
            error = (Conflict if name in ("conflict", "exists") else Error)(
                lib.dynamo_message(self.future).decode(errors="replace"), name, applied)
            if self.raised:
                raise error from self.raised.pop()
            raise error
        return self.read(self)

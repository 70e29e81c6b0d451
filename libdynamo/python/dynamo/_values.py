"""What goes into a call, and what comes out."""
import math
import re
import shlex
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from ._native import EXPIRE_AT, Call, Conflict, Options, copy, lib

Data = bytes | bytearray | memoryview | str
Seconds = float | timedelta
Ttl = Seconds | datetime  # a datetime is the expiry itself, by the cluster's clock
Resolver = Callable[[list[bytes]], Data]


@dataclass(slots=True)
class Version:
    """`timestamp`: of its write, as time.time(). `ttl`: the seconds that it has left, or None."""
    value: bytes
    timestamp: float
    ttl: float | None


@dataclass(slots=True)
class Got:
    """The state of a key: no value if it is absent, several if it has siblings."""
    key: bytes
    values: list[bytes]
    context: bytes
    token: str = ""  # of a watch: where another one continues
    versions: list[Version] = field(default_factory=list, compare=False, repr=False)

    def value(self, resolve: Resolver | None = None) -> bytes | None:
        """Returns the one value, or None. Siblings go to `resolve`, or raise Conflict."""
        if len(self.values) <= 1:
            return self.values[0] if self.values else None
        if resolve is None:
            raise Conflict(f"{self.key!r} has {len(self.values)} siblings; give a resolver; "
                           "if the newest value may win for all keys with its prefix, none is a counter, "
                           "and no longer prefix has a rule: "
                           + rule_command(self.key, "--last-write-wins --commit"),
                           "conflict")
        return encoded(resolve(self.values))


def rule_command(key: bytes, option: str) -> str:
    """As libdynamo/text/rule_commands.h; a Got outlives its future."""
    prefix = re.split(rb"(?<=.[:/])", key, maxsplit=1)[0].decode(errors="surrogateescape")
    word = shlex.quote(prefix) if prefix.isprintable() and len(prefix) <= 64 else "PREFIX"
    return "dyn-ring prefix " + (f"{option} -- {word}" if prefix[:1] == "-" else f"{word} {option}")


def encoded(data: Data) -> bytes:
    if isinstance(data, bytes):
        return data
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"keys and values are bytes or str, not {type(data).__name__}")


def seconds(time: Seconds) -> float:
    if not isinstance(time, timedelta) and not hasattr(time, "__float__"):
        raise TypeError(f"a time is a number of seconds or a timedelta, not {time!r}")
    return time.total_seconds() if isinstance(time, timedelta) else time


def milliseconds(name: str, time: Seconds | None) -> int:
    if time is not None and not 0 < seconds(time) < 1e12:
        raise ValueError(f"{name} is a number of seconds above 0 and below 1e12, or None; not {time!r}")
    return 0 if time is None else math.ceil(seconds(time) * 1000)


def options(flags: int = 0, r: int = 0, w: int = 0, timeout: Seconds | None = None,
            ttl: Ttl | None = None, context: bytes | None = None) -> Options | None:
    if not (flags or r or w) and timeout is None and ttl is None and context is None:
        return None
    if not (0 <= r < 1 << 16 and 0 <= w < 1 << 16):
        raise ValueError("r and w are numbers of replicas")
    if isinstance(ttl, datetime):
        flags, ttl_ms = flags | EXPIRE_AT, max(round(ttl.timestamp() * 1000), 1)
    else:
        ttl_ms = milliseconds("ttl", ttl)
    return Options(flags, r, w, milliseconds("timeout", timeout), ttl_ms, context, len(context or b""))


def number_of(call: Call) -> int:
    return int(lib.dynamo_number(call.checked()))


def context_of(call: Call) -> bytes:
    return copy(lib.dynamo_context(call.checked()))


def values_of(call: Call) -> list[bytes]:
    future = call.checked()
    return [copy(lib.dynamo_value(future, index)) for index in range(lib.dynamo_count(future))]


def got_of(call: Call, key: bytes) -> Got:
    values, future = values_of(call), call.future
    return Got(key, values, copy(lib.dynamo_context(future)), "",
               [Version(value, lib.dynamo_timestamp_ms(future, index) / 1000,
                        lib.dynamo_ttl_ms(future, index) / 1000 or None)
                for index, value in enumerate(values)])

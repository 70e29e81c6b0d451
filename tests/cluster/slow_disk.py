"""Drives tests/support/slow_disk.cc: disks that take their time, read errors, and loss of power."""
import contextlib
import os
import pathlib


def environment(binaries, writes=False, reads=False):
    """For daemons in the directory `binaries` of a build."""
    library = pathlib.Path(binaries).resolve().parent / "tests" / "libslow_disk.so"
    if not library.exists():
        raise FileNotFoundError(f"{library} is missing; build the target slow_disk")
    # The sanitizers want to come first, and need not here.
    found = {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0"}
    if writes:
        found["SLOW_DISK_WRITES"] = "1"
    if reads:
        found["SLOW_DISK_READS"] = "1"
    return found


def delay(directory, milliseconds, call="sync"):
    """Of each sync, "write", "read", or sync of a "table", of a file below the directory."""
    new = pathlib.Path(directory, "delay.new")
    new.write_text(str(milliseconds), encoding="ascii")
    new.replace(new.with_name(f"{call}-delay"))


@contextlib.contextmanager
def failing_reads(directory, period=1):
    """Meanwhile one of `period` reads fails, in the shards below the directory."""
    control = pathlib.Path(directory, "read-errors")
    control.write_text(str(period), encoding="ascii")
    try:
        yield
    finally:
        control.unlink()


def follow_writes(directory):
    pathlib.Path(directory, "undo-journal").touch()


def lose_power(directory):
    """Undoes the writes since follow_writes() that no sync has covered, and returns their number.
    The daemon must be dead."""
    journal = pathlib.Path(directory, "undo-journal")
    writes, synced, position = [], {}, 0
    for line in journal.read_bytes().decode().splitlines(keepends=True):
        if line.startswith("sync") and line.endswith("\n"):
            _, before, path = line[:-1].split(" ", 2)
            synced[path] = max(synced.get(path, 0), int(before))
        elif line.endswith("\n"):
            writes.append((position, *line[:-1].split(" ", 4)[1:]))
        position += len(line.encode())
    journal.unlink()
    undone = 0
    for position, offset, size, old, path in reversed(writes):
        if position >= max(synced.get(path, 0), synced.get("*", 0)) and os.path.exists(path):
            with open(path, "r+b") as file:
                file.seek(int(offset))
                file.write(bytes.fromhex(old[1:]))
                file.truncate(int(size))
            undone += 1
    return undone

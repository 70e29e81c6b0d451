"""Drives tests/support/slow_disk.cc: disks that take their time, errors, and loss of power."""
import contextlib
import os
import pathlib

BAD_BLOCKS = "user.bad-blocks"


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
def limited_bandwidth(directory, bytes_per_second):
    """Meanwhile a sync below the directory takes as long as the bytes that it covers need."""
    control = pathlib.Path(directory, "sync-rate")
    control.write_text(str(bytes_per_second), encoding="ascii")
    try:
        yield
    finally:
        control.unlink()


@contextlib.contextmanager
def failing_reads(directory, period=1):
    """Meanwhile one of `period` reads fails, in the shards below the directory."""
    control = pathlib.Path(directory, "read-errors")
    control.write_text(str(period), encoding="ascii")
    try:
        yield
    finally:
        control.unlink()


@contextlib.contextmanager
def failing_calls(directory, call, suffix="*", count=2 ** 60, first=0):
    """Meanwhile `count` calls fail, for the files with that suffix in the shards below the
    directory. Each process numbers these calls from 0, and fails them from `first` on."""
    control = pathlib.Path(directory, "call-errors")
    control.write_text(f"{call} {suffix} {first} {count}", encoding="ascii")
    try:
        yield
    finally:
        control.unlink()


def bad_block(path, offset, proven=True):
    """Reads of the 4 KiB around the offset fail from now on. If that is `proven`, the file has the
    daemon's mark (daemon/fs/bad_blocks.h), so the daemon does not wait for the error to pass."""
    others = os.getxattr(path, BAD_BLOCKS) if BAD_BLOCKS in os.listxattr(path) else b""
    os.setxattr(path, BAD_BLOCKS, b"%s %d" % (others, offset))
    if proven:
        os.setxattr(path, "user.dynamo.bad-block", b"")


def mend_blocks(path):
    with contextlib.suppress(FileNotFoundError):
        os.removexattr(path, BAD_BLOCKS)


def set_size(directory, size):
    """The engines fit their files to the size of the disk."""
    pathlib.Path(directory, "disk-size").write_text(str(size), encoding="ascii")


def follow_loops(directory):
    """From now on, notes the slow file calls that request loops make below the directory."""
    pathlib.Path(directory, "loop-calls").write_bytes(b"")


def loop_calls(directory):
    """Returns (call, path below the directory) for each since follow_loops()."""
    lines = pathlib.Path(directory, "loop-calls").read_text(encoding="utf-8").splitlines()
    return [(call, os.path.relpath(path, directory))
            for call, path in (line.split(" ", 1) for line in lines)]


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

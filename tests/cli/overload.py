"""A node that refuses writes as overloaded or does not answer, and what a gateway holds meanwhile."""
import contextlib
import pathlib
import re
import subprocess
import sys

from harness import BIN

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import slow_disk  # noqa: E402

SMALL_MEMTABLES = ("--engine", "rocksdb", "--partitions", "8", "--durability", "os", "--cache-size", "4MiB")


@contextlib.contextmanager
def full_memtables(test):
    """No flush of the test's only node ends meanwhile. Yields the bytes that it took before it refused."""
    test.ok("dyn-cluster", "stop")
    subprocess.run(["dyn-cluster", "-q", "start"], env={**test.environment, **slow_disk.environment(BIN)}, check=True)
    slow_disk.delay(test.directory, 3_600_000, "table")
    try:
        value, count = bytes(range(256)) * 2048, 0
        while b"overloaded: " not in (
                put := test.tool("dyn-put", "--timeout", "2s", "--overwrite", f"fill:{count}", stdin=value)).stderr:
            count += 1
            test.assertLess(count, 100, put.stderr)
        yield count * len(value)
    finally:
        slow_disk.delay(test.directory, 0, "table")


@contextlib.contextmanager
def paused(test):
    test.ok("dyn-cluster", "pause", "n1")
    try:
        yield
    finally:
        test.ok("dyn-cluster", "resume", "n1")


def far_end(connection):
    """Returns the gateway's side of a TCP connection: its unread bytes, and whether keepalive is armed."""
    ports = [f"{port:04X}" for _, port in (connection.getpeername(), connection.getsockname())]
    table = pathlib.Path("/proc/net/tcp").read_text(encoding="ascii")
    # A reader of the table may miss a line while other connections come and go.
    found = re.search(rf":{ports[0]} \w+:{ports[1]} 01 \w+:(\w+) (\w+):", table)
    return (int(found[1], 16), found[2] == "02") if found else (None, False)

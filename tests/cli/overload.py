"""A node that refuses writes as overloaded or does not answer, and what a gateway holds meanwhile."""
import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import subprocess
import sys
import threading

from harness import BIN

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import slow_disk  # noqa: E402

SMALL_MEMTABLES = ("--engine", "rocksdb", "--partitions", "8", "--durability", "os", "--cache-size", "4MiB")
SLOW_DISKS = slow_disk.environment(BIN)
BURST_VALUE = bytes(range(256)) * 200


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
def burst_on_slow_disks(cluster):
    """Meanwhile so many dyn-put run that the disks would need three timeouts for them. The daemons need
    SLOW_DISKS. Yields a dict that gets each finished process by its key."""
    callers, numbers, puts, ending = 32, itertools.count(), {}, threading.Event()

    def call():
        while not ending.wait(0.1):
            key = f"burst:{next(numbers)}"
            puts[key] = cluster.run("dyn-put", "--timeout", "2s", key, stdin=BURST_VALUE)

    with slow_disk.limited_bandwidth(cluster.directory, callers * len(BURST_VALUE) // 6), \
            concurrent.futures.ThreadPoolExecutor(callers) as pool:
        calls = [pool.submit(call) for _ in range(callers)]
        try:
            yield puts
        finally:
            ending.set()
        for one in calls:
            one.result()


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

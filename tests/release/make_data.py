#!/usr/bin/env python3
"""Makes data/: what a release writes, for data_test.py, which has every later one read it.

    usage: make_data.py BIN PROGRAM OUT
           make_data.py BIN OUT [--format5 | --format9 | --rocksdb | --release17]

BIN has the release's dynamod; PROGRAM is data.cc, compiled and linked with the release's library.
Without it, two directories are packed. format3.tar.xz has counters and values that end. With
--format5, format5.tar.xz has every kind of key, two loops, and a shard that was set aside. With
--format9, format9.tar.xz has every kind of key on both engines, and hints. With --rocksdb,
rocksdb.tar.xz has one node on that engine. With --release17, release17.tar.xz has a cluster of one
node for each engine, with every kind of key, and its folder of dumps.
"""
import json
import pathlib
import signal
import subprocess
import sys

from nodes import Nodes, address, eventually


def pack(nodes, archive, *names):
    subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "--exclude=ballast*", "-cJf",
                    archive, *names], cwd=nodes.scratch, check=True)


def make_format3(binaries, out):
    nodes = Nodes(binaries)
    small = ("--page-size", "4KiB")
    try:
        nodes.start(1, "--partitions", "4", "--copies", "2", "--cluster", "format3", *small)
        nodes.start(2, "--seeds", "127.24.73.1:27501", *small)
        nodes.ok("dyn-ring", "join", address(2))
        nodes.ok("dyn-ring", "commit", "--wait")
        nodes.ok("dyn-put", "--ttl", "36500d", "session", "alice")
        nodes.ok("dyn-put", "--ttl", "1ms", "over", "bob")
        nodes.ok("dyn-put", "plain", "carol")
        nodes.ok("dyn-incr", "--batch", "-", stdin=b"visits\n" * 40)
        nodes.end(1)
        nodes.start(1)
        nodes.ok("dyn-incr", "visits", "2")
        nodes.end(1, signal.SIGKILL)
        nodes.end(2)
        pack(nodes, out / "format3.tar.xz", "n1", "n2")
    finally:
        nodes.close()


def make_format5(binaries, out):
    nodes = Nodes(binaries)
    options = ("--page-size", "4KiB", "--seeds", "127.24.73.1:27501")
    try:
        nodes.start(1, "--partitions", "4", "--copies", "2", "--loops", "2", *options[:2])
        nodes.start(2, *options)
        nodes.ok("dyn-ring", "join", address(2))
        nodes.ok("dyn-ring", "commit", "--wait")
        for rule in (("strong:", "--consistent"), ("cache:", "--last-write-wins")):
            eventually(lambda: nodes.run("dyn-ring", "prefix", *rule).returncode == 0, "the rule")
        for key in ("plain", "deleted", "strong:1", "cache:1"):
            nodes.ok("dyn-put", key, "first")
        nodes.ok("dyn-put", "--ttl", "36500d", "session", "alice")
        nodes.ok("dyn-put", "large", "large " * 10_000)
        nodes.ok("dyn-incr", "visits", "40")
        nodes.end(2)
        (nodes.scratch / "n2/shard-000/catalog.db").write_bytes(b"damaged")
        nodes.start(2, *options)
        eventually(lambda: nodes.run("dyn-ring", "check").returncode == 0, "n2 is refilled")
        nodes.end(1)
        nodes.start(1, "--loops", "2")
        eventually(lambda: nodes.run("dyn-get", "strong:1").returncode == 0, "n1 is back")
        for key in ("plain", "strong:1", "cache:1"):
            nodes.ok("dyn-put", key, "second")
        nodes.ok("dyn-incr", "visits", "2")
        nodes.ok("dyn-del", "deleted")
        nodes.ok("dyn-lock", "job", "--", "true")
        nodes.end(1, signal.SIGKILL)
        nodes.end(2)
        pack(nodes, out / "format5.tar.xz", "n1", "n2")
    finally:
        nodes.close()


def make_format9(binaries, out):
    nodes = Nodes(binaries)
    options = ("--page-size", "4KiB", "--seeds", "127.24.73.1:27501")
    try:
        nodes.start(1, "--partitions", "4", "--engine", "rocksdb")
        for number in (2, 3):
            nodes.start(number, *options)
        nodes.ok("dyn-ring", "join", address(2), address(3))
        nodes.ok("dyn-ring", "commit", "--wait")
        nodes.ok("dyn-ring", "prefix", "cache:", "--last-write-wins")
        nodes.ok("dyn-ring", "commit", "--wait")
        nodes.ok("dyn-ring", "prefix", "strong:", "--consistent")
        for key in ("plain", "deleted", "strong:1", "cache:1"):
            nodes.ok("dyn-put", "-w", "3", key, "first")
        nodes.end(3)
        for key in ("plain", "strong:1", "cache:1"):
            nodes.ok("dyn-put", key, "second")
        nodes.ok("dyn-put", "--ttl", "36500d", "session", "alice")
        nodes.ok("dyn-incr", "visits", "42")
        nodes.ok("dyn-del", "deleted")
        nodes.end(1, signal.SIGKILL)
        nodes.end(2, signal.SIGKILL)
        pack(nodes, out / "format9.tar.xz", "n1", "n2", "n3")
    finally:
        nodes.close()


def make_rocksdb(binaries, out):
    """Each shard gets several tables and a log, whose rows replace and delete older ones."""
    nodes = Nodes(binaries)
    try:
        for step, end in ((1, signal.SIGTERM), (2, signal.SIGTERM), (3, signal.SIGKILL)):
            nodes.start(1, "--partitions", "4", "--copies", "1", "--loops", "2", "--engine", "rocksdb")
            rows = "".join(f"k{number}\tvalue {step}\n" for number in range(0, 600, step))
            nodes.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin=rows.encode())
            nodes.ok("dyn-incr", "visits", "14")
            nodes.ok("dyn-put", ".lock/consistent", f"value {step}")
            if step == 2:
                nodes.ok("dyn-del", "k1")
                nodes.ok("dyn-repair", "gc", "--wait", "100s")
            nodes.end(1, end)
        pack(nodes, out / "rocksdb.tar.xz", "n1")
    finally:
        nodes.close()


def write_generation(nodes, number):
    """Changes every kind of key, and deletes some for good."""
    rows = "".join(f"k{key}\tvalue {number}\n" for key in range(0, 300, number))
    nodes.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin=rows.encode())
    for key in ("plain", "cache:1", "strong:1", f"gone:{number}", f"strong:gone:{number}"):
        nodes.ok("dyn-put", key, f"value {number}")
    nodes.ok("dyn-put", "--blind", "siblings", f"value {number}")
    nodes.ok("dyn-put", "large", f"large {number} " * 10_000)
    for prefix in ("", "strong:"):
        nodes.ok("dyn-put", "--ttl", "36500d", f"{prefix}session", f"value {number}")
        nodes.ok("dyn-put", "--ttl", "1ms", f"{prefix}expired", f"value {number}")
        nodes.ok("dyn-incr", f"{prefix}visits", "10")
        if number > 1:
            nodes.ok("dyn-del", f"{prefix}gone:{number - 1}")
    nodes.ok("dyn-lock", "job", "--", "true")
    if number > 1:
        nodes.ok("dyn-repair", "gc", "--wait", "100s")
    nodes.ok("dyn-put", "deleted", "x")
    nodes.ok("dyn-del", "deleted")


def make_release17(binaries, out):
    """The dumps are full, incremental, full after these, and incremental. Then the node is killed."""
    nodes = Nodes(binaries)
    try:
        for node, engine in ((1, "bdb"), (2, "rocksdb")):
            nodes.environment["DYN_SEEDS"] = address(node)
            summaries = []
            for number in (1, 2, 3, 4):
                nodes.start(node, "--partitions", "4", "--copies", "1", "--loops", "2", "--engine", engine)
                if number == 1:
                    nodes.ok("dyn-ring", "prefix", "cache:", "--last-write-wins", "--commit")
                    nodes.ok("dyn-ring", "prefix", "strong:", "--consistent")
                eventually(lambda: nodes.run("dyn-get", "strong:none").returncode == 1, "a quorum")
                write_generation(nodes, number)
                summaries.append(json.loads(nodes.ok("dyn-dump", "--into", f"dumps{node}", "--format", "json",
                                                     *["--full"] * (number == 3))))
                nodes.end(node, signal.SIGKILL if number == 4 else signal.SIGTERM)
            (nodes.scratch / f"summaries{node}.json").write_text(json.dumps(summaries))
        pack(nodes, out / "release17.tar.xz", "n1", "n2", "dumps1", "dumps2", "summaries1.json", "summaries2.json")
    finally:
        nodes.close()


def main():
    if sys.argv[3:] == ["--release17"]:
        return make_release17(sys.argv[1], pathlib.Path(sys.argv[2]).resolve())
    if sys.argv[3:] == ["--rocksdb"]:
        return make_rocksdb(sys.argv[1], pathlib.Path(sys.argv[2]).resolve())
    if sys.argv[3:] == ["--format9"]:
        return make_format9(sys.argv[1], pathlib.Path(sys.argv[2]).resolve())
    if sys.argv[3:] == ["--format5"]:
        return make_format5(sys.argv[1], pathlib.Path(sys.argv[2]).resolve())
    if len(sys.argv) == 3:
        return make_format3(sys.argv[1], pathlib.Path(sys.argv[2]).resolve())
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    program, out = (pathlib.Path(word).resolve() for word in sys.argv[2:])
    out.mkdir(parents=True, exist_ok=True)
    nodes = Nodes(sys.argv[1])
    seeds = [address(number) for number in (1, 2, 3)]
    small = ("--page-size", "4KiB")
    try:
        nodes.start(1, "--partitions", "4", "--cluster", "released", *small)
        for number in (2, 3):
            nodes.start(number, "--seeds", "127.24.73.1:27501", *small)
        nodes.ok(program, "join", out, *seeds)
        nodes.ok(program, "write", out, *seeds)
        nodes.end(3, signal.SIGKILL)
        nodes.ok(program, "write-late", out, *seeds)
        nodes.end(1, signal.SIGKILL)
        nodes.end(2)
        pack(nodes, out / "directories.tar.xz", "n1", "n2", "n3")
        subprocess.run(["xz", "-f", "released.dump", "released.tree", "records"],
                       cwd=out, check=True)
    finally:
        nodes.close()


if __name__ == "__main__":
    main()

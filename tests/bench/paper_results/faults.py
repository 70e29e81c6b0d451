"""Section 6.6: the share of requests that succeed while nodes are killed, or cannot send."""
import collections
import random
import time

import bench
import cleanup
from cluster import Cluster
from relay import RelayedNode, Relay, cannot_send
from support import Programs

from .feeds import Feed
from .session import ratio, row, start_load

PAPER_PERCENT = 99.9995
NODES = 5
TIMEOUT = "2s"
LOST = 8  # exit status of dyn-bench
CONSISTENT = "consistent:"
COUNTERS = 500
DETECTION_SECONDS = 2


def values_of(local, keys):
    out = local.tool("dyn-get", "--batch", "-", "--format", "tsv", stdin="\n".join(keys)).stdout
    return dict(line.split("\t") for line in out.splitlines())


def unreadable(local, keys):
    values = values_of(local, keys)
    return sum(values.get(key) != key for key in keys)


def wrong_totals(local, additions):
    """Returns how many counters have lost an addition, or have counted one twice."""
    sent = collections.Counter(key for key, _ in additions.sent)
    failed = collections.Counter(key for key, _ in additions.errors)
    unknown = collections.Counter(key for key, error in additions.errors if error["applied"] != "no")
    totals = values_of(local, sent)
    return sum(not 0 <= int(totals.get(key, 0)) - (count - failed[key]) <= unknown[key]
               for key, count in sent.items())


def print_errors(name, errors):
    if errors:
        codes = collections.Counter(error["code"] for _, error in errors)
        print(f"errors of {name}: {dict(codes)}; the first: {errors[0][0]}: {errors[0][1]['message']}")


def kill_and_restart(local, kills, interval):
    """One node at a time, which is down for a third of the interval."""
    dice, began = random.Random(1), time.monotonic()
    for number in range(kills):
        victim = dice.choice(local.names)
        for step, until in (("kill", number + 1 / 3), ("restart", number + 1)):
            local.cluster(step, victim)
            time.sleep(max(0, began + until * interval - time.monotonic()))


def under_kills(session):
    given = session.given
    keys, kills, interval, rate = session.size(
        (20000, given.fault_kills, given.fault_interval, given.fault_rate), (200, 2, 0.6, 400))
    local = session.cluster(NODES, "--durability", "sync", keys=keys)
    local.must("dyn-ring", "prefix", CONSISTENT, "--consistent")
    # Default puts of one key can conflict, so each has its own key. Those of dyn-bench overwrite.
    load = start_load(local, keys, rate, "--for", "24h", "--timeout", TIMEOUT, "--verify")
    puts = Feed(local, "dyn-put", rate / 3, lambda number: f"new:{number}")
    changes = Feed(local, "dyn-put", rate / 16, lambda number: f"{CONSISTENT}new:{number}")
    additions = Feed(local, "dyn-incr", rate / 16,
                     lambda number: f"{CONSISTENT}counter:{number % COUNTERS}")
    feeds = {"default puts": puts, "consistent puts": changes, "consistent additions": additions}
    try:
        time.sleep(interval / 2)
        _, took = bench.timed(lambda: kill_and_restart(local, kills, interval))
    finally:
        for feed in feeds.values():
            feed.stop()
    report = load.end(codes=(0, LOST))
    for feed in feeds.values():
        feed.finish()

    print(f"{NODES} nodes, sync, timeout {TIMEOUT}: {kills} kills in {took:.0f} s. With a kill "
          f"every 30 s they would take {kills * 30} s.")
    row("", ("REQUESTS", "FAILED", "SUCCESS, %"))
    row("paper", ("-", "-", PAPER_PERCENT))
    counts = {name: (report[kind]["count"] + report[kind]["errors"], report[kind]["errors"])
              for name, kind in (("gets", "gets"), ("puts, --overwrite", "puts"))}
    counts |= {name: (len(feed.sent), len(feed.errors)) for name, feed in feeds.items()}
    counts["all"] = tuple(map(sum, zip(*counts.values())))
    for name, (requests, failed) in counts.items():
        row(name, (requests, failed, f"{100 * ratio(requests - failed, requests):.4f}"))
    if report["errors"]:
        print(f"errors of dyn-bench: {report['errors_by_code']}")
    for name, feed in feeds.items():
        print_errors(name, feed.errors)
    requests, failed = counts["all"]
    session.require_if_timed(failed == 0, f"no request fails ({failed} of {requests:,})")

    local.be_whole()
    verified, stored = report["verify"], puts.acknowledged() + changes.acknowledged()
    lost = sum(verified[how] for how in ("lost", "damaged", "unread")) + unreadable(local, stored)
    session.require(lost == 0, f"no acknowledged write is lost ({lost} of "
                               f"{verified['acknowledged'] + len(stored):,})")
    wrong = wrong_totals(local, additions)
    session.require(wrong == 0, f"each addition counts exactly once ({wrong} wrong totals)")


def relayed_cluster(binaries):
    """Returns nodes with default options, the relay between them, and the tools."""
    scratch = cleanup.scratch_directory()
    relay, cluster = Relay(), Cluster(binaries / "dynamod", scratch)
    cleanup.later(relay.close)
    cleanup.later(cluster.stop)
    cluster.options = ["--partitions", "16"]
    nodes = [RelayedNode(cluster, number + 1, relay, for_clients=False) for number in range(NODES)]
    cluster.form(nodes)
    tools = Programs(binaries, scratch, DYN_TIMEOUT="60s",
                     DYN_SEEDS=",".join(node.client_address for node in nodes))
    tools.ok("dyn-ring", "wait")
    return nodes, relay, tools


def with_a_mute_node(session):
    # The rate is low, because the relay is written in Python.
    seconds, rate = session.size((20, 50), (DETECTION_SECONDS + 1, 20))
    nodes, relay, tools = relayed_cluster(session.given.bin)
    tools.ok("dyn-ring", "prefix", CONSISTENT, "--consistent")
    tools.ok("dyn-bench", "load", "--keys", rate * (seconds + 2), "--quiet")
    feeds = {name: Feed(tools, tool, rate, f"{prefix}{{}}".format) for name, tool, prefix in (
        ("gets", "dyn-get", "bench:"), ("default puts", "dyn-put", "new:"),
        ("consistent puts", "dyn-put", f"{CONSISTENT}new:"),
        ("consistent additions", "dyn-incr", f"{CONSISTENT}counter:"))}
    time.sleep(1)
    # Clients prefer their first seed.
    relay.hold(cannot_send(nodes[0], nodes))
    detected = time.monotonic() + DETECTION_SECONDS
    time.sleep(seconds)
    for feed in feeds.values():
        feed.stop()

    print(f"\nOne of {NODES} nodes hears its peers, but cannot send to them, for {seconds} s.")
    row("", ("REQUESTS", "FAILED", f"AFTER {DETECTION_SECONDS} s"))
    late = {}
    for name, feed in feeds.items():
        feed.finish()
        began = dict(feed.sent)
        late[name] = [(key, error) for key, error in feed.errors if began[key] >= detected]
        row(name, (len(feed.sent), len(feed.errors), len(late[name])))
    for name, errors in late.items():
        print_errors(name, errors)
    session.require_if_timed(not any(late.values()),
                             f"no request fails that begins after the first {DETECTION_SECONDS} s")


def run(session):
    under_kills(session)
    cleanup.now()
    with_a_mute_node(session)

"""N, R and W: latency by durability (figure 5), stale reads, and availability."""
import time

import bench
import cleanup
from dynamo_client import values_of

from .batches import Nodes
from .session import LATENCIES, alternate, latencies, median_ms, ratio, row, start_load, timing

SETTINGS = ((3, 1, 1), (3, 2, 2), (3, 1, 3), (3, 3, 1), (5, 3, 3))
DEFAULT = (3, 2, 2)
RATE = 1000
FALLBACKS = 2  # nodes beyond N in the larger cluster
NO_SUCCESS = 5  # exit status of dyn-bench


def label(setting):
    return "/".join(map(str, setting))


def percent(part, whole):
    return f"{100 * part / whole:.2f}" if whole else "-"


def start(session, setting, nodes, durability, keys):
    n, r, w = map(str, setting)
    return session.cluster(nodes, "--copies", n, "--read-quorum", r, "--write-quorum", w,
                           "--durability", durability, keys=keys)


def put(nodes, node, keys, value):
    """Returns the keys whose put was acknowledged."""
    bodies = [{"key": key, "value": value, "overwrite": True} for key in keys]
    return [key for key, stored in zip(keys, nodes.ask(node, "put", bodies)) if stored]


def misses(nodes, node, keys, value):
    """For each get that succeeds: whether it lacks the value."""
    return [value not in values_of(got) for got in nodes.get(node, keys) if got]


def stale_under_load(local, keys, probes):
    """Puts through one node, and gets through the next one as soon as the put is acknowledged."""
    load = start_load(local, keys, RATE, "--for", "24h")
    stale = []
    with Nodes(local.addresses) as nodes:
        for number in range(probes):
            value = b"%d" % number
            written = put(nodes, number, [b"probe:%d" % (number % 101)], value)
            stale += misses(nodes, number + 1, written, value)
    load.process.kill()
    return percent(sum(stale), len(stale))


def outage(session, local, down, keys):
    """Kills the first nodes and restarts them. Returns the shares of gets and puts that succeeded
    meanwhile, and of the gets afterwards that missed a put of that time."""
    count, settle = session.size((2000, 1), (100, 0.1))
    for name in local.names[:down]:
        local.cluster("kill", name)
    time.sleep(settle / 2)
    report = start_load(local, keys, RATE, "--count", str(count), "--timeout",
                        "2s").report(codes=(0, NO_SUCCESS))
    gets, puts = report["gets"], report["puts"]
    # Every key was loaded, so "absent" is a wrong answer.
    shares = [percent(gets["count"] - gets["absent"], gets["count"] + gets["errors"]),
              percent(puts["count"], puts["count"] + puts["errors"])]
    # Hinted handoff would end the staleness at a moment that depends on the machine.
    local.tool("dyn-ring", "throttle", "pause", "--timeout", "2s",
               *(word for name in local.names[down:] for word in ("--node", name)))
    with Nodes(local.addresses) as nodes:
        written = put(nodes, down, [b"outage%d:%d" % (down, key) for key in range(count)], b"new")
        for name in local.names[:down]:
            local.cluster("restart", name)
        time.sleep(settle)
        size = len(local.names)
        stale = [miss for node in range(size)
                 for miss in misses(nodes, node, written[node::size], b"new")]
    local.must("dyn-ring", "throttle", "auto")
    return [*shares, percent(sum(stale), len(stale))]


def measure(session, setting):
    """Prints the rows of latency. Returns dyn-bench's reports by durability, and the rows of
    outages by the size of the cluster."""
    keys, seconds, probes = session.size((10000, 4, 2000), (100, 0.2, 30))
    rounds = session.size(9 if setting == DEFAULT else 3, 1)
    copies = setting[0]
    durabilities = ("sync", "one", "os") if setting == DEFAULT else ("sync", "os")
    clusters = {durability: start(session, setting, copies, durability, keys)
                for durability in durabilities}
    reports = alternate(rounds, clusters, lambda durability: start_load(
        clusters[durability], keys, RATE, *timing(seconds)).report())
    for durability, some in reports.items():
        row(f"{label(setting)} {durability}",
            (*(f"{ms:.2f}" for ms in latencies(some)),
             stale_under_load(clusters[durability], keys, probes),
             sum(report["errors"] for report in some)))
    outages = {len(local.names): outage(session, local, 1, keys) + outage(session, local, 2, keys)
               for local in (clusters["os"],
                             start(session, setting, copies + FALLBACKS, "os", keys))}
    cleanup.now()
    return reports, outages


def figure_5(session, reports):
    tails = {durability: [median_ms([report], "puts", "p99_9_us") for report in some]
             for durability, some in reports.items()}

    def beside_os(durability):
        ratios = sorted(map(ratio, tails[durability], tails["os"]))
        print(f"{label(DEFAULT)}, put p99.9, {durability} / os in each round:",
              *(f"{one:.2f}" for one in ratios))
        return bench.median(ratios)

    found = beside_os("one")
    session.shape(found <= 1.1, f"one durable replica adds at most 10 % (median {found:.2f})")
    found = beside_os("sync")
    session.shape(found >= 2, f"sync has twice the put p99.9 of os or more (median {found:.2f}; "
                              "paper 2.2 in figure 5, 5 in its text)")
    session.plot("fig5", f"Figure 5: p99.9 of puts by durability, {label(DEFAULT)}",
                 ("round", "ms"), {name: enumerate(some, 1) for name, some in tails.items()},
                 "set yrange [0:]", "set xtics 1", f"set xrange [0.5:{len(tails['os']) + 0.5}]")


def run(session):
    print(f"N nodes, {RATE} requests per second, medians of the rounds")
    row("N/R/W, ms", (*(heading for heading, *_ in LATENCIES), "STALE, %", "ERRORS"))
    results = {setting: measure(session, setting) for setting in session.size(SETTINGS, [DEFAULT])}
    print("Percent of requests that succeed with one and two nodes down, and of stale gets "
          "after the restart")
    row("N/R/W", (f"{down}: {what}" for down in (1, 2) for what in ("GETS", "PUTS", "STALE")))
    for setting, (_, outages) in results.items():
        for nodes, shares in outages.items():
            row(f"{label(setting)} on {nodes} nodes", shares)
    figure_5(session, results[DEFAULT][0])

"""Table 2: the client routes by the ring, or sends each request to any node."""
from .session import LATENCIES, alternate, latencies, ratio, row, start_load, timing

# In the order of LATENCIES.
PAPER_MS = {"any": (3.9, 68.9, 4.02, 68.5), "coordinator": (1.55, 30.4, 1.9, 30.4)}
RATE = 500
MIN_RATIO = 1.5


def table(who, by_routing):
    row(f"{who}, server-driven", by_routing["any"], ".2f")
    row(f"{who}, client-driven", by_routing["coordinator"], ".2f")
    ratios = list(map(ratio, by_routing["any"], by_routing["coordinator"]))
    row(f"{who}, ratio", ratios, ".2f")
    return ratios


def run(session):
    nodes, keys, rounds, seconds = session.size((9, 10000, 5, 5), (4, 200, 1, 0.2))
    local = session.cluster(nodes, "--durability", "sync", keys=keys)
    reports = alternate(rounds, PAPER_MS, lambda routing: start_load(
        local, keys, RATE, "--routing", routing, *timing(seconds)).report())
    print(f"{nodes} nodes, sync, {RATE} requests per second, medians of {rounds} rounds, "
          f"{sum(one['errors'] for some in reports.values() for one in some)} errors")
    headings = [heading for heading, *_ in LATENCIES]
    row("ms", headings)
    table("paper", PAPER_MS)
    ratios = table("ours", {routing: latencies(some) for routing, some in reports.items()})
    for heading, found in zip(headings, ratios):
        session.shape(found >= MIN_RATIO,
                      f"{heading.lower()}: server-driven takes {MIN_RATIO} times as long or more")

"""Section 6.5: requests while anti-entropy refills a node, with and without admission control."""
import time

import bench
from support import eventually

from .session import alternate, ratio, row, start_load, timing

VICTIM = "n3"
VALUE_SIZE = 1000
# The rate limits for dyn-ring throttle. No node reaches the second.
THROTTLES = {"with control": "auto", "without control": "1GiB"}
THRESHOLD_MS = 50  # the paper's example of a target for the p99


def run(session):
    keys, rate, rounds, seconds = session.size((40000, 1000, 3, 3), (500, 500, 1, 0.2))
    local = session.cluster(3, "--durability", "sync", keys=keys, value_size=VALUE_SIZE)
    calm = []

    def load(*words):
        return start_load(local, keys, rate, *words, value_size=VALUE_SIZE)

    def refill(variant):
        local.be_whole()
        local.must("dyn-ring", "throttle", "auto")
        calm.append(load(*timing(seconds)).report())
        for step in ("kill", "wipe"):
            local.cluster(step, VICTIM)
        # A node without requests works at full speed, so the load runs before the node is back.
        running = load("--for", "24h", "--warmup", "500ms")
        time.sleep(0.5)
        local.cluster("restart", VICTIM)
        local.must("dyn-ring", "throttle", THROTTLES[variant])
        _, took = bench.timed(lambda: eventually(lambda: not local.is_rebuilding(),
                                                 f"{VICTIM} is rebuilt", bench.PATIENCE, 0.5))
        return running.end() | {"refill_s": took}

    reports = alternate(rounds, THROTTLES, refill)
    print(f"3 nodes, sync, {keys:,} keys of {VALUE_SIZE} bytes, {rate} requests per second, "
          f"medians of {rounds} rounds; the paper has no figure")
    row("", ("MEAN, MS", "P99, MS", "P99.9, MS", "REFILL, S", "ERRORS"))
    p99 = {}
    for name, some in ({"no refill": calm} | reports).items():
        mean, p99[name], tail = (bench.median([one[field] for one in some]) / 1000
                                 for field in ("mean_us", "p99_us", "p99_9_us"))
        took = "-" if some is calm else f"{bench.median([one['refill_s'] for one in some]):.1f}"
        row(name, (f"{mean:.2f}", f"{p99[name]:.2f}", f"{tail:.2f}", took,
                   sum(one["errors"] for one in some)))
    session.shape(p99["with control"] < THRESHOLD_MS,
                  f"with control the refill ends, and p99 stays below {THRESHOLD_MS} ms")
    factor = ratio(p99["without control"], p99["with control"])
    session.shape(factor >= 1.5, f"without control p99 is 1.5 times as high or more ({factor:.2f})")

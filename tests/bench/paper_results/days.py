"""Figure 4: latency while the load follows the time of day."""
import math
import statistics

import bench

from .session import LATENCIES, latencies, ratio, row, start_load, timing

# In the order of LATENCIES, read off the figure.
PAPER_MS = ("11-18", "97-225", "22-32", "235-300")
VALUE_SIZES = "100..2KiB"
SKEW = ("--distribution", "zipf", "--theta", "0.9")
NIGHT = 0.15  # of the peak load
MIN_PEAK = 1000  # requests per second, so that no window is empty


def ranks(values):
    return [sum(other < value for other in values) for value in values]


def run(session):
    keys, seconds = session.size((50000, 2), (500, 0.15))
    days, windows_a_day = session.size((3, 16), (1, 4))
    local = session.cluster(3, "--durability", "sync", keys=keys, value_size=VALUE_SIZES)
    # An open loop at the throughput of a closed one never catches up after a stall.
    closed = local.object_of("dyn-bench", "run", "--keys", str(keys), "--value-size", VALUE_SIZES,
                             "--observe-r", "0", *SKEW, *timing(2 * seconds))
    peak = max(closed["ops_per_s"] / 2, MIN_PEAK)
    times = [window / windows_a_day for window in range(days * windows_a_day)]
    rates = [round(peak * (NIGHT + (1 - NIGHT) * math.sin(math.pi * day) ** 2)) for day in times]
    reports = [start_load(local, keys, rate, "--seed-number", str(number), *SKEW, *timing(seconds),
                          value_size=VALUE_SIZES).report() for number, rate in enumerate(rates, 1)]
    windows = [latencies([report]) for report in reports]
    series = dict(zip((heading for heading, *_ in LATENCIES), zip(*windows)))

    print(f"3 nodes, sync, {len(rates)} windows of {seconds} s, {min(rates)} to {max(rates)} "
          f"requests per second, {sum(report['errors'] for report in reports)} errors")
    row("ms", series)
    row("paper", PAPER_MS)
    for label, pick in (("lowest", min), ("median", bench.median), ("highest", max)):
        row(f"ours, {label} window", map(pick, series.values()), ".2f")
    get_mean, get_tail, put_mean, put_tail = latencies(reports)
    session.shape(put_tail > get_tail, "the p99.9 of puts is above that of gets")
    for kind, factor, paper in (("gets", ratio(get_tail, get_mean), "8 to 14"),
                                ("puts", ratio(put_tail, put_mean), "9 to 11")):
        session.shape(4 <= factor <= 20,
                      f"p99.9 of {kind} is 4 to 20 times the mean ({factor:.1f}; paper {paper})")
    # By rank, or one stall of the disk would decide.
    correlation = statistics.correlation(ranks(rates), ranks(series["GET P99.9"]))
    session.shape(correlation > 0.5,
                  f"p99.9 of gets follows the load: rank correlation above 0.5 ({correlation:.2f})")
    session.shape(max(map(max, windows)) < 300, "p99.9 is below 300 ms in every window")
    session.plot("fig4", "Figure 4: latency over compressed days, peak load at noon",
                 ("days", "ms"),
                 {name.lower(): zip(times, values) for name, values in series.items()},
                 "set logscale y", "set xtics 0.5")

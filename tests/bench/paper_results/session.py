"""What the experiments share: clusters, load, verdicts, tables and curves."""
import os
import subprocess
import types

import bench

VALUE_SIZE = 100
# The latencies of the paper's tables: heading, kind of request, and field of dyn-bench's report.
LATENCIES = (("GET MEAN", "gets", "mean_us"), ("GET P99.9", "gets", "p99_9_us"),
             ("PUT MEAN", "puts", "mean_us"), ("PUT P99.9", "puts", "p99_9_us"))


class Session:
    """One experiment's options, and what it has missed."""

    def __init__(self, given):
        self.given = given
        self.missed = []

    def size(self, full, quick):
        return quick if self.given.quick else full

    def cluster(self, nodes, *options, keys=0, value_size=VALUE_SIZE):
        small = ("--partitions", "16", "--gossip-interval", "50ms")
        local = bench.Local(self.given.bin, nodes, *self.size((), small), *options)
        if keys:
            local.load(keys, value_size)
        if not self.given.quick:
            os.sync()  # or the load is written back during the measurement
        return local

    def shape(self, holds, claim):
        print(f"shape {'holds' if holds else 'DIFFERS'}: {claim}", flush=True)
        if self.given.check and not holds:
            self.missed.append(claim)

    def require(self, holds, claim):
        """For what does not depend on the machine's speed."""
        print(f"{'holds' if holds else 'FAILS'}: {claim}", flush=True)
        if not holds:
            self.missed.append(claim)

    def require_if_timed(self, holds, claim):
        """For what depends on timeouts: the quick run may share its machine with other tests."""
        (self.shape if self.given.quick else self.require)(holds, claim)

    def plot(self, name, title, axes, curves, *settings):
        """Draws NAME.svg. `curves` maps a label to points (x, y); the paper's have no line."""
        path = self.given.out / f"{name}.svg"
        styles = (f"'-' title '{label}' with " +
                  ("points pt 6 lc 'black'" if label == "paper" else "linespoints pt 7 ps 0.4")
                  for label in curves)
        script = ["set terminal svg size 800,440 font 'sans,13' background 'white' noenhanced",
                  f"set title '{title}'", f"set xlabel '{axes[0]}'", f"set ylabel '{axes[1]}'",
                  "set grid", "set key outside right top Left reverse",
                  "set linetype 5 lc 'red'",  # instead of yellow
                  *settings, "plot " + ", ".join(styles)]
        for points in curves.values():
            script += [*(f"{x} {y}" for x, y in points), "e"]
        path.write_bytes(subprocess.run(["gnuplot"], input="\n".join(script).encode(),
                                        stdout=subprocess.PIPE, check=True).stdout)
        print(f"curves: {path}")


def start_load(local, keys, rate, *words, value_size=VALUE_SIZE):
    """Open loop: half gets, half default puts."""
    workload = types.SimpleNamespace(keys=keys, value_size=value_size, rate=rate, reads=50)
    return bench.Load(local, workload, "--observe-r", "0", *words)


def timing(seconds):
    """Options of dyn-bench. The warm-up hides that the client connects."""
    return "--for", f"{seconds * 1000:.0f}ms", "--warmup", f"{min(seconds, 1) * 300:.0f}ms"


def median_ms(reports, kind, field):
    return bench.median([report[kind][field] for report in reports]) / 1000


def latencies(reports):
    """The medians of LATENCIES, in ms."""
    return [median_ms(reports, kind, field) for _, kind, field in LATENCIES]


def ratio(numerator, denominator):
    """A short run may have measured nothing."""
    return numerator / denominator if denominator else float("nan")


def alternate(rounds, variants, measure):
    """Maps each variant to its results. The order reverses each round, so that drift hits all."""
    results = {variant: [] for variant in variants}
    for number in range(rounds):
        for variant in reversed(results) if number % 2 else results:
            results[variant].append(measure(variant))
    return results


def row(label, cells, form="", width=10):
    print(f"{label:<22}" + "".join(f" {format(cell, form):>{width}}" for cell in cells), flush=True)

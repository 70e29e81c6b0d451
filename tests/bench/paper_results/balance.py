"""Figures 6 and 8, from the models in load_balance.cc."""
import itertools
import subprocess

from .session import row

# The text of 6.2: 20 % at an eighth of the peak load, 10 % at the peak.
FIG6 = {400: 0.20, 3200: 0.10}
# Read off the figure. Its markers are at 60, 120, 240 and so on.
FIG8 = {"strategy 1": (.52, .61, .69, .76, .82, .874, .912, .932, .950, .961),
        "strategy 2": (.533, .611, .702, .761, .822, .851, .882, .871, .852, .841),
        "strategy 3": (.865, .875, .895, .921, .940, .960, .972, .982, .982, .991)}
TOLERANCE = 0.02


def model(session, *words):
    """Maps the name of each curve to {x: y}."""
    curves = {}
    out = subprocess.check_output([session.given.load_balance.resolve(), *words], text=True)
    for name, x, y in (line.split("\t") for line in out.splitlines()):
        curves.setdefault(name, {})[int(x)] = float(y)
    return curves


def fig6(session):
    curves = model(session, "fig6", session.size("400", "10"))
    like_paper = curves["strategy 1, T=32"]
    print("Share of 9 nodes whose load is more than 15 % from the mean")
    row("REQUESTS PER NODE", like_paper)
    row("paper", (f"{FIG6[load]:.2f}" if load in FIG6 else "-" for load in like_paper))
    for name, curve in curves.items():
        row(name, curve.values(), ".3f")
    for name in ("strategy 1, T=32", "ours, Q=256"):
        shares = list(curves[name].values())
        session.shape(shares[0] > shares[-1] and all(a >= b for a, b in itertools.pairwise(shares)),
                      f"{name}: imbalance falls as load rises")
    session.plot("fig6", "Figure 6: imbalance against load (9 nodes, Zipf 0.7)",
                 ("requests per node and window", "share of nodes out of balance"),
                 {name: curve.items() for name, curve in (curves | {"paper": FIG6}).items()},
                 "set logscale x 2", "set xrange [170:3800]", "set xtics 200,2", "set yrange [0:]")


def fig8(session):
    curves = model(session, "fig8")
    print("Mean load / largest load of 30 nodes")
    row("TOKENS", curves["strategy 1"], width=6)
    for name, paper in FIG8.items():
        row(f"paper, {name}", paper, ".3f", 6)
        row(f"model, {name}", curves[name].values(), ".3f", 6)
    row("PARTITIONS", curves["ours"], width=6)
    row("ours", curves["ours"].values(), ".3f", 6)
    error = max(abs(ours - theirs) for name, paper in FIG8.items()
                for ours, theirs in zip(curves[name].values(), paper, strict=True))
    session.require(error <= TOLERANCE,
                    f"every point is within {TOLERANCE} of the paper's (at most {error:.3f})")
    session.require(curves["ours"][1024] >= 0.99, "ours reaches 0.99 with 1024 partitions")
    markers = [point for name, paper in FIG8.items() for point in zip(curves[name], paper)]
    session.plot("fig8", "Figure 8: balance of 30 nodes, N=3",
                 ("tokens or partitions", "mean load / largest load"),
                 {name: curve.items() for name, curve in curves.items()} | {"paper": markers},
                 "set logscale x", "set xrange [45:40000]", "set yrange [0.5:1.02]")

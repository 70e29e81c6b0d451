"""Draws the paper's figures as SVG from the tables of dynamo-paper(7), so both always agree."""
import math
import re
from collections.abc import Callable

Rows = list[list[str]]

LEFT, RIGHT, TOP, BOTTOM = 150, 560, 20, 260
OURS, PAPER = "#2f7ed8", "#e07b00"
MODELS = ("#2a9d6f", "#b060c0", "#d05050", "#888888")


def text(x: float, y: float, words: str, anchor: str = "middle") -> str:
    return f'<text x="{x:.0f}" y="{y + 4:.0f}" text-anchor="{anchor}">{words}</text>'


def line(points: list[tuple[float, float]], color: str = "#8884", width: int = 1) -> str:
    path = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
    return f'<polyline points="{path}" fill="none" stroke="{color}" stroke-width="{width}"/>'


def log_x(value: float, low: float, high: float) -> float:
    return LEFT + (RIGHT - LEFT) * math.log(value / low) / math.log(high / low)


def x_tick(x: float, value: float) -> str:
    return line([(x, TOP), (x, BOTTOM)]) + text(x, BOTTOM + 14, f"{value:g}")


def series(points: list[tuple[float, float]], color: str, of_paper: bool) -> str:
    if not of_paper:
        return line(points, color, 2)
    return "".join(f'<circle cx="{x:.1f}" cy="{y:.1f}" r="5" fill="none" stroke="{color}" '
                   'stroke-width="2"/>' for x, y in points)


def curves(rows: Rows) -> list[str]:
    """A row with a name in capitals has the x values of the rows below it."""
    points: dict[str, list[tuple[float, float]]] = {}
    xs = ticks = [float(x) for x in rows[0][1:]]
    for name, *cells in rows[1:]:
        if name.isupper():
            xs = [float(x) for x in cells]
        else:
            points[name] = [(x, float(y)) for x, y in zip(xs, cells, strict=True) if y != "-"]
    tenths = [10 * y for curve in points.values() for _, y in curve]
    low, high = math.floor(min(tenths)), math.ceil(max(tenths))

    def place(x: float, y: float) -> tuple[float, float]:
        return (log_x(x, ticks[0], max(xs + ticks)),
                BOTTOM - (BOTTOM - TOP) * (10 * y - low) / (high - low))

    parts = [x_tick(place(x, 0)[0], x) for x in ticks]
    for tenth in range(low, high + 1):
        _, y = place(ticks[0], tenth / 10)
        parts += [line([(LEFT, y), (RIGHT, y)]), text(LEFT - 12, y, f"{tenth / 10}", "end")]
    colors = {"paper": PAPER, next(name for name in points if name.startswith("ours")): OURS}
    unused = iter(MODELS)
    for number, (name, curve) in enumerate(points.items()):
        subject = re.sub(r", (paper|model)$", "", name)
        if subject not in colors:
            colors[subject] = next(unused)
        y = TOP + 10 + 24 * number
        parts += [series([place(*point) for point in curve], colors[subject], "paper" in name),
                  series([(RIGHT + 24, y), (RIGHT + 42, y)], colors[subject], "paper" in name),
                  text(RIGHT + 54, y, name, "start")]
    return parts


def bars(spans: list[tuple[str, float, float, str]]) -> list[str]:
    """Each span has a name, the x of both ends, and a label."""
    parts = []
    for number, (name, start, end, label) in enumerate(spans):
        y = TOP + (BOTTOM - TOP) * (number + 0.5) / len(spans)
        parts += [text(LEFT - 12, y, name, "end"), text(end + 6, y, label, "start"),
                  line([(start, y), (end, y)], PAPER if "paper" in name else OURS, 14)]
    return parts


def latency_ranges(rows: Rows) -> list[str]:
    spans = []
    for column, title in enumerate(rows[0], 1):
        for row in rows[1:]:
            start, end = (log_x(float(ms), 0.1, 1000) for ms in row[column].split("-"))
            spans.append((f"{title.lower()}, {row[0]}", start, end, row[column]))
    return [x_tick(log_x(ms, 0.1, 1000), ms) for ms in (0.1, 1, 10, 100, 1000)] + bars(spans)


def put_tails(rows: Rows) -> list[str]:
    column = rows[0].index("PUT P99.9")
    scale = (RIGHT - LEFT) / max(float(row[column]) for row in rows[1:])
    return bars([(f"{row[0]} {row[1]}", LEFT, LEFT + scale * float(row[column]), row[column])
                 for row in rows[1:]])


# By the first cell of the table: how to draw it, its x axis, and the caption.
FIGURES: dict[str, tuple[Callable[[Rows], list[str]], str, str]] = {
    "GET MEAN": (latency_ranges, "ms", "After figure 4: the range of latency over a day"),
    "N/R/W": (put_tails, "ms", "After figure 5: our p99.9 of puts, by N/R/W and durability"),
    "REQUESTS PER NODE": (curves, "requests per node",
                          "After figure 6: the share of nodes that are out of balance"),
    "TOKENS": (curves, "tokens or partitions", "After figure 8: mean load / largest load"),
}


def add_figures(page: str) -> str:
    """Puts each figure after the first table of the HTML page that begins with its cell."""
    for cell, (draw, axis, caption) in FIGURES.items():
        table = re.search(rf"(?s)<pre>\s*({re.escape(cell)} .*?)\s*</pre>", page)
        if not table:
            raise ValueError(f"dynamo-paper(7) has no table that begins with {cell}")
        rows = [re.split(r" {2,}", row.strip()) for row in table[1].splitlines()]
        shapes = "\n".join([*draw(rows), text((LEFT + RIGHT) / 2, BOTTOM + 34, axis)])
        figure = (f'\n<figure><figcaption>{caption}</figcaption>\n'
                  f'<svg viewBox="0 0 790 305" role="img" aria-label="{caption}">\n'
                  f'{shapes}</svg></figure>')
        page = page[:table.end()] + figure + page[table.end():]
    return page

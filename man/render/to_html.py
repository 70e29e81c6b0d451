#!/usr/bin/env python3
"""Writes the manual as linked HTML pages, with index.html as the front page."""
import argparse
import html
import re
import shutil
import subprocess
import sys
from pathlib import Path

from figures import add_figures

MAN = Path(__file__).resolve().parents[1]
# mandoc takes the first form for pages in its working directory, the second for all others.
LINKS = "%N.%S.html;https://manpages.debian.org/%N.%S"
GROUPS = {
    "Start": ("dynamo-tutorial.7", "dynamo-cookbook.7", "dynamo.7"),
    "Run a cluster": (*(f"dynamo-{guide}.7" for guide in (
        "operations", "sizing", "install", "security", "containers", "ring", "repair", "backup",
        "monitoring", "upgrade", "troubleshooting")), "*.8", "*.5"),
    "Write a program": ("libdynamo.3", "libdynamo-*.3", "dynamo-wire.7", "dynamo-wire-admin.7"),
    "Measurements and sources": ("dynamo-performance.7", "dynamo-paper.7", "dynamo-internals.7",
                                 "dynamo-hacking.7"),
    "Tools": ("dyn.1", "dyn-*.1"),
}
FRONT = """<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8"/>
<meta name="viewport" content="width=device-width, initial-scale=1.0"/>
<link rel="stylesheet" href="style.css"/>
<title>The Dynamo manual</title>
</head>
<body class="front">
<h1>The Dynamo manual</h1>
<p>Dynamo is a highly available key-value store for Linux, after Amazon's paper of 2007.
It keeps each key on several equal nodes, and serves reads and writes while nodes fail.
The <a href="dynamo-tutorial.7.html">tutorial</a> takes ten minutes.</p>
<img src="ring.svg" alt="The nodes and zones of a ring"/>
{groups}
</body>
</html>
"""


def entry(page: Path) -> str:
    [summary] = re.findall(r"(?m)^\.Nd (.*)", page.read_text())
    return (f'<tr><td><a href="{page.name}.html">{page.stem}({page.suffix[1:]})</a></td>'
            f"<td>{html.escape(summary)}</td></tr>")


def front_page() -> str:
    lines = []
    for title, patterns in GROUPS.items():
        pages = [page for pattern in patterns for page in sorted(MAN.glob(pattern))]
        lines += [f"<h2>{title}</h2>", "<table>", *map(entry, pages), "</table>"]
    return FRONT.format(groups="\n".join(lines))


def convert(page: Path) -> str:
    text = subprocess.check_output(["mandoc", "-T", "html", "-I", "os=Dynamo", "-O",
                                    f"toc,style=style.css,man={LINKS}", page.name],
                                   cwd=MAN, text=True)
    text = text.replace("<body>", '<body>\n<nav><a href="index.html">The Dynamo manual</a></nav>')
    return add_figures(text) if page.name == "dynamo-paper.7" else text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the pages go")
    folder = parser.parse_args().folder
    if not shutil.which("mandoc"):
        sys.exit("there is no mandoc; install it")
    folder.mkdir(parents=True, exist_ok=True)
    for page in MAN.glob("*.[1-8]"):
        (folder / f"{page.name}.html").write_text(convert(page))
    for name in ("style.css", "ring.svg"):
        shutil.copyfile(MAN / name, folder / name)
    (folder / "index.html").write_text(front_page())


if __name__ == "__main__":
    main()

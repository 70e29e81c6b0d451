#!/usr/bin/env python3
"""Writes man/markdown/ from the manual pages, for readers of the repository in a browser.

mandoc converts the prose. Its Markdown has no tables, no links, and no code blocks inside lists,
so those pass through it as markers.
"""
import argparse
import re
import shutil
import subprocess
import sys
from pathlib import Path

MAN = Path(__file__).resolve().parents[1]
PAGES = {f"dynamo-{name}.7": f"{name}.md" for name in ("tutorial", "cookbook", "operations")}
COMMAND = "man/render/to_markdown.py"
ESCAPES = {r"\-": "-", r"\e": "\\", r"\&": "", r"\(dq": '"'}
NO_MANDOC = 77  # ctest reports the test as skipped


def unescape(roff: str) -> str:
    def character(escape: re.Match[str]) -> str:
        if escape[0] not in ESCAPES:
            sys.exit(f"unknown escape {escape[0]}; add it to ESCAPES in {COMMAND}")
        return ESCAPES[escape[0]]

    return re.sub(r"\\(?:\(..|.)", character, roff)


def section_link(title: str) -> str:
    anchor = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
    return f"[{title}](#{anchor})"


def page_link(reference: re.Match[str]) -> str:
    page = f"{reference[1]}.{reference[2]}"
    if not (MAN / page).exists():
        return reference[0]
    return f"[{reference[0]}]({PAGES.get(page, '../' + page)})"


def mark_table(columns: re.Match[str]) -> str:
    rows = re.sub(r"(?m)^\.It ", ".No @ROW@ No ", columns[1]).replace(" Ta ", " No @CELL@ No ")
    return f".Pp\n{rows}.Pp\n"


def table(paragraph: re.Match[str]) -> str:
    text = paragraph[0].replace("|", r"\|")
    head, *body = ([" ".join(cell.split()) for cell in row.split("@CELL@")]
                   for row in text.split("@ROW@")[1:])
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *body))


def flatten_tags(items: re.Match[str]) -> str:
    return re.sub(r"(?m)^\.It (.*)$", r".Pp\n.Sy \1\n.Pp", items[1]) + ".Pp\n"


def convert(page: str) -> str:
    verbatim: list[str] = []

    def mark(markdown: str) -> str:
        verbatim.append(markdown)
        return f"@{len(verbatim) - 1}@"

    def mark_code(block: re.Match[str]) -> str:
        return ".Pp\n" + mark(f"```\n{unescape(block[1] or block[2])}```") + "\n.Pp\n"

    roff = (MAN / page).read_text()
    [summary] = re.findall(r"(?m)^\.Nd (.*)", roff)
    contents = [f"- {section_link(title)}\n" for title in re.findall(r"(?m)^\.Sh (.*)", roff)
                if title not in ("NAME", "DESCRIPTION", "SEE ALSO")]
    roff = re.sub(r"(?ms)^\.Bd -literal.*?\n(.*?)^\.Ed\n|^\.Dl (.*?\n)", mark_code, roff)
    roff = re.sub(r"(?ms)^\.Bl -column.*?\n(.*?)^\.El\n", mark_table, roff)
    roff = re.sub(r"(?ms)^\.Bl -tag.*?\n(.*?)^\.El\n", flatten_tags, roff)
    roff = re.sub(r"(?m)\bSx (.*?)(?=( [.,;:])?$)",
                  lambda title: "No " + mark(section_link(title[1])), roff)
    roff = re.sub(r"(?m)^\.Ql ", ".Li ", roff)

    text = subprocess.check_output(["mandoc", "-T", "markdown"], input=roff, text=True)
    # The footer names the operating system, which would make the files differ between machines.
    text = text.split("# DESCRIPTION\n\n")[1].rsplit("\n\n", 1)[0]
    text = re.sub(r"(?m)^#", "##", text)
    text = re.sub(r"(?<=.)&#45;", "-", text)
    text = re.sub(r"(?ms)^@ROW@.*?(?=\n\n|\Z)", table, text)
    text = re.sub(r"([\w.-]+)\((\d)\)", page_link, text)
    text = text.replace("\n## ", "\n" + "".join(contents) + "\n## ", 1)
    text = re.sub(r"@(\d+)@", lambda marker: verbatim[int(marker[1])], text)
    return (f"<!-- Generated: edit man/{page}, then run {COMMAND}. -->\n\n"
            f"# {summary[0].upper()}{summary[1:]}\n\n{text}\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true",
                        help="write nothing, and exit 1 if a file is stale")
    check = parser.parse_args().check
    if not shutil.which("mandoc"):
        print("there is no mandoc; install it", file=sys.stderr)
        return NO_MANDOC
    status = 0
    for page, name in PAGES.items():
        path, text = MAN / "markdown" / name, convert(page)
        if not check:
            path.parent.mkdir(exist_ok=True)
            path.write_text(text)
        elif not path.exists() or path.read_text() != text:
            print(f"man/markdown/{name} is stale; run {COMMAND}", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())

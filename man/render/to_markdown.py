#!/usr/bin/env python3
"""Writes man/markdown/ from the manual pages, for readers of the repository in a browser.

mandoc's own Markdown has no tables, no links, and no code blocks inside lists. Its HTML has all
of them, so this converts that.
"""
import argparse
import functools
import itertools
import re
import shutil
import subprocess
import sys
import textwrap
from dataclasses import dataclass, field
from html.parser import HTMLParser
from pathlib import Path

MAN = Path(__file__).resolve().parents[1]
COMMAND = "man/render/to_markdown.py"
NO_MANDOC = 77  # ctest reports the test as skipped
ENTRANCE = "dynamo-operations.7"
BLOCKS = {"section", "div", "p", "pre", "h1", "h2", "ul", "ol", "dl", "table"}
CODE_CLASSES = {"Pa", "Va", "Ar", "Vt"}
# "A title" in page(7), or A TITLE in page(7), after the page has become a link.
REFERENCE = re.compile(r"(“[^”]+”|\b[A-Z][A-Z, ]+[A-Z]) in \[([\w.-]+)\((\d)\)\]\(([\w.-]+)\)")


@dataclass
class Element:
    tag: str
    attributes: dict[str, str]
    children: list["Element | str"] = field(default_factory=list)

    @property
    def classes(self) -> set[str]:
        return set(self.attributes.get("class", "").split())

    def elements(self) -> list["Element"]:
        return [child for child in self.children if isinstance(child, Element)]

    def text(self) -> str:
        return "".join(child if isinstance(child, str) else child.text() for child in self.children)


class TreeParser(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.open = [Element("div", {})]

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        element = Element(tag, {name: value or "" for name, value in attrs})
        self.open[-1].children.append(element)
        self.open.append(element)

    def handle_endtag(self, tag: str) -> None:
        self.open.pop()

    def handle_data(self, data: str) -> None:
        self.open[-1].children.append(data)


def file_of(page: str) -> str:
    return Path(page).stem.removeprefix("dynamo-") + ".md"


def anchor_of(title: str) -> str:
    return "#" + re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")


@functools.cache
def titles_of(page: str) -> list[str]:
    return [title.replace("\\&", "") for title in re.findall(r"(?m)^\.S[hs] (.*)", (MAN / page).read_text())]


def code(text: str) -> str:
    return f"`` {text} ``" if "`" in text else f"`{text}`"


def inline(node: Element | str) -> str:
    if isinstance(node, str):
        return re.sub(r"[\\`*<\[\]~$]|(?<!\w)_|_(?!\w)", r"\\\g<0>", node)
    text = " ".join(node.text().split())
    if node.tag == "br":
        return "<br>"
    if not text:
        return ""
    if "Xr" in node.classes and (MAN / node.attributes["href"]).exists():
        return f"[{text}]({file_of(node.attributes['href'])})"
    if "Sx" in node.classes:
        return f"[{text}]({anchor_of(text)})"
    if node.tag == "code" or node.classes & CODE_CLASSES:
        return code(text)
    inner = "".join(map(inline, node.children))
    mark = {"b": "**", "i": "*"}.get(node.tag)
    return f"{mark}{inner.strip()}{mark}" if mark else inner


def link_to_section(reference: re.Match[str]) -> str:
    title, page = reference[1].strip("“”"), f"{reference[2]}.{reference[3]}"
    if title not in titles_of(page):
        return reference[0]
    return f"[{reference[1]} in {reference[2]}({reference[3]})]({reference[4]}{anchor_of(title)})"


def line(nodes: list[Element | str]) -> str:
    text = " ".join("".join(map(inline, nodes)).split())
    text = re.sub(r"‘(`[^`]+`)’", r"\1", text)
    # Adjacent pieces of code, such as an option and its value, are one.
    text = re.sub(r"(?<=[^`\s])`( ?)`(?=[^`\s])", r"\1", text)
    return REFERENCE.sub(link_to_section, text)


def paragraph(nodes: list[Element | str]) -> str:
    """One sentence a line, so that a change of a page changes few lines here."""
    text = re.sub(r"(?<=\.) (?=[A-Z`\[])", "\n", line(nodes))
    return re.sub(r"^(\d+)\.|^(?=[#>]|[-+] )", lambda start: start[1] + "\\." if start[1] else "\\", text)


def list_item(marker: str, text: str) -> str:
    return marker + textwrap.indent(text, " " * len(marker)).lstrip()


def link_to_task(title: str) -> str:
    """The entrance names sections of the guides, which mdoc cannot link."""
    guides = [page.name for page in MAN.glob("dynamo-*.7") if title in titles_of(page.name)]
    return f"[{title}]({file_of(guides[0])}{anchor_of(title)})" if len(guides) == 1 else title


def table(element: Element, page: str) -> str:
    rows = [[line(cell.children).replace("|", r"\|") for cell in row.elements()] for row in element.elements()]
    if page == ENTRANCE:
        rows = [[link_to_task(row[0]), *row[1:]] for row in rows]
    width = max(map(len, rows))
    has_titles = all(cell.startswith("*") for cell in rows[0] if cell)
    head = [cell.replace("*", "") for cell in rows.pop(0)] if has_titles else []
    return "\n".join(f"| {' | '.join(row + [''] * (width - len(row)))} |"
                     for row in (head, ["---"] * width, *rows))


def definitions(element: Element, page: str) -> str:
    items = []
    for term, meaning in zip(element.elements()[::2], element.elements()[1::2], strict=True):
        name, text = line(term.children), blocks(meaning, page)
        name = name if "`" in name or "*" in name or not name else f"**{name}**"
        gap = "\n\n" if text.startswith(("```", "|", "- ", "1. ")) else "<br>\n" if name and text else ""
        items.append(list_item("- ", name + gap + text))
    return "\n".join(items)


def block(element: Element, page: str) -> str:
    if element.tag in ("h1", "h2"):
        return f"{'#' * (int(element.tag[1]) + 1)} {line(element.children)}"
    if element.tag == "pre":
        return "```\n" + element.text().strip("\n") + "\n```"
    if "Bd" in element.classes and [child.tag for child in element.elements()] == ["code"]:
        return "```\n" + " ".join(element.text().split()) + "\n```"
    if element.tag in ("ul", "ol"):
        marker = "- " if element.tag == "ul" else "1. "
        return "\n".join(list_item(marker, blocks(item, page)) for item in element.elements())
    if element.tag == "dl":
        return definitions(element, page)
    if element.tag == "table":
        return "    " + " ".join(element.text().split()) if "Nm" in element.classes else table(element, page)
    return blocks(element, page)


def blocks(element: Element, page: str) -> str:
    parts = []
    for is_block, nodes in itertools.groupby(element.children, lambda node: getattr(node, "tag", "") in BLOCKS):
        if is_block:
            parts += [block(node, page) for node in nodes if isinstance(node, Element)]
        else:
            parts.append(paragraph(list(nodes)))
    return "\n\n".join(part for part in parts if part not in ("", "<br>"))


def convert(page: str) -> str:
    parser = TreeParser()
    parser.feed(subprocess.check_output(["mandoc", "-T", "html", "-O", "fragment,man=%N.%S", page],
                                        cwd=MAN, encoding="utf-8"))
    # The header and the footer name the operating system, which differs between machines.
    [body] = [element for element in parser.open[0].elements() if "manual-text" in element.classes]
    name, *sections = body.elements()
    summary = " ".join(name.text().split("—", 1)[1].split())
    text = "\n\n".join(block(section, page) for section in sections).removeprefix("## DESCRIPTION\n\n")
    return (f"<!-- Generated: edit man/{page}, then run {COMMAND}. -->\n\n"
            f"# {Path(page).stem}({page[-1]}): {summary}\n\n{text}\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true",
                        help="write nothing, and exit 1 if a file is stale")
    check = parser.parse_args().check
    if not shutil.which("mandoc"):
        print("there is no mandoc; install it", file=sys.stderr)
        return NO_MANDOC
    status = 0
    for page in sorted(MAN.glob("*.[1-8]")):
        path, text = MAN / "markdown" / file_of(page.name), convert(page.name)
        if not check:
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")
        elif not path.exists() or path.read_text(encoding="utf-8") != text:
            print(f"man/markdown/{path.name} is stale; run {COMMAND}", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())

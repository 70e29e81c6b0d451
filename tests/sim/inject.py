#!/usr/bin/env python3
"""Puts the planted bugs into copies of the sources that they are for.

    usage: inject.py BUGS SOURCE_DIRECTORY OUTPUT_DIRECTORY

BUGS says how it is written. Each copy has its source's name under OUTPUT_DIRECTORY, and its lines:
what a compiler says of the copy leads to the source. bug_list.inc there has what --list-planted
tells. A file that would come out as it is is left alone, and nothing is compiled again for it.
"""
import dataclasses
import pathlib
import re
import sys


@dataclasses.dataclass
class Edit:
    """Puts text in at one place of a source."""

    bug: str
    source: str
    where: str  # it is written
    lines: list[tuple[bool, str]]  # that are put in, or stand there

    def insertions(self, text: str) -> list[tuple[int, str]]:
        """What is put into the source's text, and where."""
        known = [line.split() for is_new, line in self.lines if not is_new]
        pattern = r"\s*".join("(" + r"\s+".join(map(re.escape, words)) + ")" for words in known)
        found = list(re.finditer(pattern, text))
        if len(found) != 1:
            sys.exit(f"{self.where}: the planted bug {self.bug} is for one place in {self.source}, "
                     f"but this stands there {len(found)} times:\n"
                     + "".join(f"    {' '.join(words)}\n" for words in known)
                     + "Write what the source says now, or more of it.")
        at, group = found[0].start(), 0
        made = []
        for is_new, line in self.lines:
            if is_new:
                asks = re.sub(r"\bBUG\b", f"sim::has_bug(sim::Bug::{self.bug})", line)
                made.append((at, f" {asks} "))
            else:
                group += 1
                at = found[0].end(group)
        return made


def read(bugs: pathlib.Path) -> tuple[dict[str, str], list[Edit]]:
    """The rule that each bug breaks, and the edits."""
    rules: dict[str, str] = {}
    edits: list[Edit] = []
    source = ""
    for number, line in enumerate(bugs.read_text().splitlines(), 1):
        name, _, rule = line.partition(": ")
        if not line or line.startswith("#"):
            continue
        if line.startswith("    ") and edits:
            edits[-1].lines.append((line[4] == "+", line[6:]))
        elif line.endswith(".cc"):
            source = line
        elif (name in rules) != bool(rule):
            rules.setdefault(name, rule)
            edits.append(Edit(name, source, f"{bugs}:{number}", []))
        else:
            sys.exit(f"{bugs}:{number}: a bug's rule stands where it comes first, and only there")
    return rules, [edit for edit in edits if edit.lines]


def write(path: pathlib.Path, text: str) -> None:
    if not path.exists() or path.read_text() != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    bugs, sources, output = map(pathlib.Path, sys.argv[1:])
    rules, edits = read(bugs)
    for name in {edit.source for edit in edits}:
        text = (sources / name).read_text()
        made = [one for edit in edits if edit.source == name for one in edit.insertions(text)]
        # From the end, so that places stay where they are; of one place the last comes first.
        for at, new in reversed(sorted(made, key=lambda one: one[0])):
            text = text[:at] + new + text[at:]
        # What is put in stands in the line of what it is put before.
        write(output / name, '#pragma GCC diagnostic ignored "-Wmisleading-indentation"\n'
              f'#define DYNAMO_BUG_LIST "{output / "bug_list.inc"}"\n'
              f'#include "tests/sim/bugs.h"\n#line 1 "{sources / name}"\n{text}')
    write(output / "bug_list.inc",
          "".join(f'PLANTED({name}, "{rule}")\n' for name, rule in rules.items()))


if __name__ == "__main__":
    main()

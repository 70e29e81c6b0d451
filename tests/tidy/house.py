#!/usr/bin/env python3
"""Holds every C++ file to the house's form: a header guard, a first comment, a bounded length.
No two types have one name. The sources that the documents name have to exist.

    usage: house.py SOURCE_DIRECTORY
"""
import pathlib
import re
import sys
from collections.abc import Iterator

MAX_LINES = 800
MAX_TEST_LINES = 800
NAMED = re.compile(r"\b(?:libdynamo|daemon|cli|tests)/[\w/.-]+\.(?:cc|h|py|txt)\b")
NAMESPACE = re.compile(r"namespace ([\w:]*) ?\{$")
TYPE = re.compile(r"(?:class|struct|union|enum class|enum) (\w+)(?: final)?(?: : .*)? \{")
LEFTOVERS = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")


def errors_of(path, name):
    text = path.read_text()
    lines = text.split("\n")
    bound = MAX_TEST_LINES if name.startswith("tests/") else MAX_LINES
    if len(lines) - 1 > bound:
        yield f"{name}: {len(lines) - 1} lines; split it at {bound}"
    if path.suffix == ".h" and not name.startswith("tests/"):
        if not lines[0].startswith("//"):
            yield f"{name}:1: a header begins with what it is for"
    if path.suffix == ".h" and "#pragma once" not in lines:
        yield f"{name}: no #pragma once"
    for number, line in enumerate(lines, 1):
        if LEFTOVERS.search(line):
            yield f"{name}:{number}: {line.strip()}"
        if "\t" in line:
            yield f"{name}:{number}: a tab"


def shared_types(path: pathlib.Path) -> Iterator[str]:
    """The full names of the types that a file defines outside of unnamed namespaces."""
    within: list[str] = []
    for line in path.read_text().splitlines():
        if opened := NAMESPACE.match(line):
            within.append(opened[1])
        elif line.startswith("}  // namespace"):
            within.pop()
        elif (defined := TYPE.match(line)) and "" not in within:
            yield "::".join([*within, defined[1]])


def namesakes(root: pathlib.Path, paths: list[pathlib.Path]) -> Iterator[str]:
    """The linker silently takes the inline functions of one type for those of its namesake."""
    first: dict[str, pathlib.Path] = {}
    for path in paths:
        for name in shared_types(path):
            if first.setdefault(name, path) != path:
                yield (f"{path.relative_to(root)}: {name} is also defined in "
                       f"{first[name].relative_to(root)}; rename one")


def lost_names(root):
    """Files that a manual page or a README names, and that are not there."""
    for document in sorted([*root.glob("man/*.[1-8]"), root / "README.md", root / "tests/README.md"]):
        for name in sorted(set(NAMED.findall(document.read_text()))):
            if not (root / name).exists():
                yield f"{document.relative_to(root)}: there is no {name}"


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    root = pathlib.Path(sys.argv[1])
    paths = sorted(path for top in ("libdynamo", "daemon", "cli", "tests")
                   for path in (root / top).rglob("*") if path.suffix in (".h", ".cc"))
    errors = [error for path in paths for error in errors_of(path, str(path.relative_to(root)))]
    errors += namesakes(root, paths)
    errors += lost_names(root)
    for error in errors:
        print(error)
    if not paths:
        sys.exit(f"{root} holds no sources")
    print(f"{len(paths)} files, {len(errors)} wrong")
    sys.exit(1 if errors else 0)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Compares the binary interface of libdynamo.so with that of each release that has the same SONAME.

    usage: abi.py [--update] LIBRARY

The interface is a set of lines, one for each thing that a compiled program depends on: the layout of
a type, the value of an enumerator, an exported function with its type. records/SONAME/VERSION.txt
has those of a release. A later one may add lines, but must keep all of them. --update writes the
record of the present version, and refuses to drop a line from it.

Clang reads the installed headers and nm the library, so nothing is compiled and no debug information
is needed. Types are named and not measured, so a record holds for all 64-bit processors.
"""
import argparse
import json
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
INCLUDE = ROOT / "libdynamo/include"
RECORDS = pathlib.Path(__file__).with_name("records")
CLANG = "clang++-22"
FUNCTIONS = {"FunctionDecl", "CXXMethodDecl", "CXXConstructorDecl", "CXXDestructorDecl", "CXXConversionDecl"}
# These structs are complete by their meaning, or only pair others. All others end with an Extension.
CLOSED = {"ContextToken", "Histogram::Bucket", "KeyPair", "KeyState", "PartitionTree::Leaf", "Quorums",
          "RingWithLists", "Scanned", "TreeWorth", "Extension::Holder", "TreeReader::Scope"}
# These classes have no smart pointer and no Extension, but keep or need no more state than this.
CLOSED |= {"Admin", "ClientBase", "DumpChain", "DumpRoot", "Extension", "Legacy", "Scan::Iterator"}


def output_of(*words, text=""):
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def declarations(include):
    """The syntax trees of all that the installed headers declare."""
    source = "".join(f"#include <{path.relative_to(include)}>\n" for path in sorted(include.rglob("*.h")))
    dump = output_of(CLANG, "-std=c++23", f"-I{include}", "-fsyntax-only", "-Xclang", "-ast-dump=json",
                     "-Xclang", "-ast-dump-filter=dynamo", "-xc++", "-", text=source)
    return json.loads("[" + dump.replace("}\n{", "},{") + "]")


def exported_symbols(library):
    """The symbol version of each function. Weak symbols are inline, so a program has its own copy."""
    listing = output_of("nm", "--dynamic", "--defined-only", library)
    return dict(re.findall(r"(?m)^\w+ T (\w+)@@(\w+)$", listing))


def soname_of(library):
    return re.search(r"SONAME.*\[(.*)\]", output_of("readelf", "--dynamic", library))[1]


def present_version():
    return re.search(r"project\(dynamo VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]


def children(node):
    return [child for child in node.get("inner", []) if not child.get("isImplicit") and child["kind"] != "FullComment"]


def value_in(node):
    """The number that is written in an enumerator, a bit-field or an alignas; None if there is none."""
    values = (child.get("value") or value_in(child) for child in children(node))
    return next((value for value in values if value is not None), None)


def attributes_of(node):
    return "".join(f" {child['kind']}({value_in(child) or ''})" for child in children(node)
                   if child.get("kind") in ("AlignedAttr", "PackedAttr", "MaxFieldAlignmentAttr", "NoUniqueAddressAttr"))


def layout_of(record, name):
    """All that decides a type's size, the places of its members, its vtable and how it is passed."""
    members = [f"base {base['type']['qualType']}{' virtual' * base.get('isVirtual', 0)}" for base in record.get("bases", [])]
    for child in children(record):
        if child["kind"] == "FieldDecl":
            width = f" : {value_in(child)}" if child.get("isBitfield") else ""
            members.append(f"{child['type']['qualType']} {child.get('name', '')}{width}{attributes_of(child)}")
        elif child.get("virtual"):
            members.append(f"virtual {child['name']} {child['type']['qualType']}")
    passing = " trivially passed" if record["definitionData"].get("canPassInRegisters") else ""
    return f"{record['tagUsed']} {name}{attributes_of(record)}{passing} {{ {''.join(member + '; ' for member in members)}}}"


def enumerators_of(enum, name):
    yield f"enum {name} : {enum.get('fixedUnderlyingType', {}).get('qualType', 'int')}"
    value = -1
    for child in children(enum):
        value = int(value_in(child) or value + 1)
        yield f"enumerator {name}::{child['name']} = {value}"


def lines_of(node, scope, symbols):
    kind, name = node["kind"], scope + node.get("name", "")
    if kind == "NamespaceDecl":
        for child in children(node):
            yield from lines_of(child, "" if name == "dynamo" else name + "::", symbols)
    elif kind == "CXXRecordDecl" and node.get("completeDefinition"):
        yield layout_of(node, name)
        for child in children(node):
            yield from lines_of(child, name + "::", symbols)
    elif kind == "EnumDecl":
        yield from enumerators_of(node, name)
    elif kind in ("TypeAliasDecl", "TypedefDecl"):
        yield f"alias {name} = {node['type']['qualType']}"
    elif kind in FUNCTIONS and node.get("mangledName") in symbols:
        static = "static " if node.get("storageClass") == "static" else ""
        yield f"function {name}@{symbols[node['mangledName']]}: {static}{node['type']['qualType']}"


def interface_of(include, symbols):
    return {line for node in declarations(include) for line in lines_of(node, "", symbols)}


def lines_in(record):
    return set(record.read_text().splitlines()) if record.exists() else set()


def breaks(interface, records):
    """What would break a program that was compiled with one of the releases in this folder."""
    for record in sorted(records.glob("*.txt")):
        for line in sorted(lines_in(record) - interface):
            yield f"{record.stem} has what is gone or changed now: {line}"


def structs_that_cannot_grow(interface):
    for line in sorted(interface):
        record = re.match(r"(struct|class) ([A-Z]\S*)", line)
        if not record or record[2] in CLOSED:
            continue
        if record[1] == "struct" and " Extension extension;" not in line:
            yield f"struct {record[2]} cannot grow: end it with `Extension extension = {{}};`"
        if record[1] == "class" and not re.search(r" Extension extension_;|_ptr<", line):
            yield f"class {record[2]} cannot grow: end it with `Extension extension_;`"


def errors_of(interface, records, version):
    errors = [*breaks(interface, records), *structs_that_cannot_grow(interface)]
    # Whichever commit is released, the record of its version is then complete.
    return errors or [f"{version}.txt lacks this, so run abi.py --update: {line}"
                      for line in sorted(interface - lines_in(records / f"{version}.txt"))]


def update(interface, records, version):
    if not any(breaks(interface, records)):
        records.mkdir(exist_ok=True)
        (records / f"{version}.txt").write_text("".join(line + "\n" for line in sorted(interface)))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("library", type=pathlib.Path)
    parser.add_argument("--update", action="store_true", help="record what the present version has added")
    options = parser.parse_args()
    if not shutil.which(CLANG):
        print(f"skipped: no {CLANG}")
        return 77
    interface = interface_of(INCLUDE, exported_symbols(options.library))
    records = RECORDS / soname_of(options.library)
    if options.update:
        update(interface, records, present_version())
    errors = errors_of(interface, records, present_version())
    for error in errors:
        print(error)
    releases = ", ".join(sorted(record.stem for record in records.glob("*.txt")))
    print(f"{records.name}: {len(interface)} lines, compared with {releases or 'no release'}, {len(errors)} wrong")
    if errors:
        print("See GROW AN INSTALLED STRUCT in dynamo-hacking(7).")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())

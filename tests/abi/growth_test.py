#!/usr/bin/env python3
"""Structs grow by the rule of dynamo-hacking(7), and against it, under a program that is compiled already.

    usage: growth_test.py LIBRARY

A later release is a copy of the installed headers with edits, and a small library with one real
function. simulate() takes options with a vector of NodeInfo, and returns a Plan that has NodeInfo in a
vector and by value within other structs.
"""
import pathlib
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import unittest

import abi

LIBRARY = pathlib.Path(sys.argv.pop(1)).resolve() if len(sys.argv) > 1 else sys.exit(__doc__)
RECORDS = abi.RECORDS / abi.soname_of(LIBRARY)
SECTION = (abi.ROOT / "man/dynamo-hacking.7").read_text().partition(".Sh GROW AN INSTALLED STRUCT")[2]
DECLARATIONS, DEFINITIONS = re.findall(r"(?s)\.Bd -literal\n(.*?)\.Ed", SECTION)[:2]

PROGRAM = r"""
#include <dynamo/admin.h>
#include <cstdio>
constexpr dynamo::GetOptions options_can_be_constants{.r = 1};
int main() {
    const dynamo::NodeInfo n1{.name = "n1"};
    const dynamo::Plan first = dynamo::simulate("", {.join = {n1, {"2", "n2"}}}).value();
    dynamo::WhatIf again;
    again = {.join = {first.rows.at(1).node, first.after.nodes.at(0), n1}};
    const dynamo::Plan second = dynamo::simulate("", dynamo::WhatIf(again)).value();
    for (const auto& row : second.rows) std::printf("%s:%u ", row.node.name.c_str(), row.gains);
    std::printf("moves %u, id '%s', copy is equal %d, own is equal %d\n", second.moves, second.id.c_str(),
                again.join[1] == first.rows.at(0).node, n1 == first.rows.at(0).node);
}
"""
SIMULATE = """
#include <dynamo/admin.h>
namespace dynamo {
DEFINITIONS
Result<Plan> simulate(std::string_view, const WhatIf& change) {
    Plan plan;
    for (NodeInfo node : change.join) {
        USE
        plan.after.nodes.push_back(node);
        plan.rows.push_back({.node = node, .gains = ++plan.moves});
    }
    return plan;
}
}
"""
# The id shows which racks came back from the program. The long text needs memory of its own.
USE_RACK = """plan.id += node.rack().substr(0, 2) + ",";
              node.set_rack(node.name + " stands in a rack with a long name");"""
BEFORE = "n2:1 n1:2 n1:3 moves 3, id '', copy is equal 1, own is equal 1\n"
LAST_FIELD = "    std::string peer_address;\n"


class Growth(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        cls.scratch = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.symbols = abi.exported_symbols(LIBRARY)
        # It exports its inline functions too, so those of the program replace them.
        (cls.scratch / "exports.map").write_text("LATER { global: *; };")
        cls.present = cls.release("present", [])
        cls.compile(abi.INCLUDE, PROGRAM, f"-L{cls.present}", "-ldynamo", "-o", cls.scratch / "program")

    @staticmethod
    def compile(include, source, *words):
        abi.output_of("g++", "-std=c++23", f"-I{include}", "-xc++", "-", "-xnone", *words, text=source)

    @classmethod
    def edited_headers(cls, name, edits):
        include = shutil.copytree(abi.INCLUDE, cls.scratch / name / "include")
        for header, old, new in edits:
            text = (include / header).read_text()
            assert old in text, old
            (include / header).write_text(text.replace(old, new, 1))
        return include

    @classmethod
    def release(cls, name, edits, definitions="", use=""):
        include = cls.edited_headers(name, edits)
        cls.compile(include, SIMULATE.replace("DEFINITIONS", definitions).replace("USE", use), "-shared", "-fPIC",
                    f"-Wl,--version-script={cls.scratch}/exports.map", "-o", include.parent / "libdynamo.so")
        return include.parent

    def run_with(self, release):
        """What the program prints, or None if it fails, leaks, or touches memory that is not its own."""
        done = subprocess.run(["env", f"LD_LIBRARY_PATH={release}", "valgrind", "--quiet", "--leak-check=full",
                               "--error-exitcode=1", "--exit-on-first-error=yes", self.scratch / "program"],
                              capture_output=True, text=True, errors="replace", check=False)
        return done.stdout if done.returncode == 0 else None

    def test_by_the_rule_the_program_and_the_check_pass(self):
        self.assertEqual(self.run_with(self.present), BEFORE)
        later = self.release("grown", [("dynamo/admin.h", LAST_FIELD, LAST_FIELD + DECLARATIONS)], DEFINITIONS, USE_RACK)
        self.assertEqual(self.run_with(later), "n2:1 n1:2 n1:3 moves 3, id 'n2,n1,,', copy is equal 1, own is equal 0\n")

        interface = abi.interface_of(later / "include", abi.exported_symbols(later / "libdynamo.so") | self.symbols)
        records = shutil.copytree(RECORDS, later / "records")
        self.assertEqual(list(abi.breaks(interface, records)), [])
        unrecorded = abi.errors_of(interface, records, abi.present_version())
        self.assertEqual([("rack" in error) for error in unrecorded], [True, True], unrecorded)
        abi.update(interface, records, "99.0.0")
        self.assertEqual(abi.errors_of(interface, records, "99.0.0"), [])

    def test_against_the_rule_the_program_and_the_check_fail(self):
        later = self.release("broken", [("dynamo/admin.h", LAST_FIELD, LAST_FIELD + "std::string rack;\n")])
        self.assertIsNone(self.run_with(later))

        interface = abi.interface_of(later / "include", self.symbols)
        records = shutil.copytree(RECORDS, later / "records")
        abi.update(interface, records, abi.present_version())
        errors = abi.errors_of(interface, records, abi.present_version())
        self.assertEqual({("struct NodeInfo {" in error) for error in errors}, {True}, errors)

    def test_the_check_finds_each_kind_of_break(self):
        edits = {
            "struct GetOptions": ("dynamo/options.h", "bool trace = false;", "bool trace = false; bool in_padding;"),
            "struct Plan::Row": ("dynamo/admin.h", "unsigned gains = 0;", "alignas(16) unsigned gains = 0;"),
            "struct Quorums": ("dynamo/types.h", "struct Quorums {", "struct Quorums { ~Quorums() {}"),
            "class ClientBase": ("dynamo/client_base.h", "  protected:", "virtual void added(); protected:"),
            "class Lock": ("dynamo/lock.h", "std::uint64_t token_;", "std::uint32_t token_;"),
            "enumerator JobStep::cancel": ("dynamo/jobs.h", "resume, cancel", "resume, skip, cancel"),
            "alias RequestId": ("dynamo/client_base.h", "RequestId = std::uint64_t", "RequestId = unsigned"),
            "function Admin::saved_ring": ("dynamo/admin.h", "Result<std::string> saved_ring", "std::string saved_ring"),
            "struct dynamo_options": ("dynamo.h", "uint16_t w;", "uint32_t w;"),
            "struct Fixed cannot grow": ("dynamo/stop.h", "struct StopOptions {", "struct Fixed {}; struct StopOptions {"),
        }
        symbols = {name: version for name, version in self.symbols.items() if name != "dynamo_cancel"}
        interface = abi.interface_of(self.edited_headers("kinds", edits.values()), symbols)
        errors = "\n".join(abi.errors_of(interface, RECORDS, abi.present_version()))
        for broken in (*edits, "function dynamo_cancel"):
            self.assertIn(broken, errors)

    def test_a_soname_without_a_record_does_not_pass(self):
        self.assertNotEqual(abi.errors_of({"enum Code : int"}, self.scratch / "libdynamo.so.99", "99.0.0"), [])


if __name__ == "__main__":
    if not shutil.which(abi.CLANG) or not shutil.which("valgrind"):
        sys.exit(77)
    unittest.main(verbosity=2)

#!/usr/bin/python3 -B
"""Checks that every test, program, departure and passage in statements.tsv exists."""
import csv
import pathlib
import re
import unittest

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
STATEMENT_COUNT = 100


def read_table():
    lines = (HERE / "statements.tsv").read_text().splitlines()
    return list(csv.DictReader((line for line in lines if not line.startswith("#")),
                               delimiter="\t", quoting=csv.QUOTE_NONE))


def one_line(text):
    return " ".join(text.split())


def has_test(path, name):
    if path.suffix == ".cc":
        suite, _, test = name.partition(".")
        pattern = rf"^(TEST|TEST_F|TEST_P|RC_GTEST_PROP)\(\s*{suite},\s*{test}\s*[,)]"
    elif path.suffix == ".py":
        pattern = rf"^ +def {name}\(self\)"
    elif path.name == "CMakeLists.txt":
        pattern = rf"^ *dynamo_add_test\(NAME {name}\s"
    else:
        return name == "-" and path.parent == ROOT / "tests/sim/scenarios"
    return re.search(pattern, path.read_text(), re.MULTILINE) is not None


def has_program(path, name):
    return name == "-" or re.search(rf"\b{name}\b", path.read_text()) is not None


def has_departure(path, name):
    section = path.read_text().partition(".Sh DEPARTURES FROM THE PAPER\n")[2].partition("\n.Sh ")[0]
    return any(one_line(entry).startswith(name) for entry in section.split("\n.It ")[1:])


def has_passage(path, name):
    return name in one_line(path.read_text())


CHECKS = {"test": has_test, "program": has_program, "departure": has_departure,
          "manual": has_passage}


class Statements(unittest.TestCase):
    def test_none_is_left_out(self):
        self.assertEqual(len({row["id"] for row in read_table()}), STATEMENT_COUNT)

    def test_each_names_what_exists(self):
        missing = []
        for row in read_table():
            path = ROOT / row["file"]
            if not (row["name"] and path.is_file() and CHECKS[row["kind"]](path, row["name"])):
                missing.append(f"{row['id']}: no {row['kind']} '{row['name']}' in {row['file']}")
        if missing:
            self.fail("correct tests/paper/statements.tsv:\n" + "\n".join(missing))


if __name__ == "__main__":
    unittest.main()

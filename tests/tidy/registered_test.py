"""ctest runs every test that is written, and reports a skip as a skip.

    usage: registered_test.py BUILD
"""
import ast
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(sys.argv.pop(1)).resolve() if len(sys.argv) > 1 else sys.exit(__doc__)
SCRIPTS = (ROOT / "check").read_text() + (ROOT / ".ci/long.sh").read_text()


def listed_tests():
    # In BUILD itself, a second ctest would replace the log of the running one.
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{BUILD}")\n')
        return json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=folder))["tests"]


def classes_with_tests(path):
    return {node.name for node in ast.parse(path.read_text()).body if isinstance(node, ast.ClassDef)
            and any(isinstance(member, ast.FunctionDef) and member.name.startswith("test") for member in node.body)}


class Registered(unittest.TestCase):
    tests = listed_tests()
    if not all("command" in test for test in tests):
        sys.exit("some test programs are missing; build all targets first")
    commands = [test["command"] for test in tests]

    def test_every_python_class_runs(self):
        for path in (ROOT / "tests").rglob("*_test.py"):
            with self.subTest(path):
                runs = [set(command) for command in self.commands if str(path) in command]
                self.assertTrue(runs or str(path.relative_to(ROOT)) in SCRIPTS, "nothing runs this script")
                classes = classes_with_tests(path)
                if runs and all(classes & words for words in runs):
                    self.assertEqual(classes.difference(*runs), set())

    def test_every_cpp_file_runs(self):
        written = {str(path.relative_to(ROOT)) for path in (ROOT / "tests").rglob("*.cc")
                   if re.search(r"(?m)^(TEST|TYPED_TEST|RC_GTEST)", path.read_text())}
        # programs_cpp runs these as a whole, against a cluster.
        with_cluster = re.findall(r"\w+_test\.cc", (ROOT / "tests/programs/CMakeLists.txt").read_text())
        self.assertEqual(written.difference(*self.commands), {f"tests/programs/{name}" for name in with_cluster})

    def test_every_entry_can_report_a_skip(self):
        self.assertEqual([test["name"] for test in self.tests
                          if {"name": "SKIP_RETURN_CODE", "value": 77} not in test["properties"]], [],
                         "use dynamo_add_test()")

    def test_a_skip_is_no_pass_and_hides_no_failure(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "planted.py").write_text("import unittest\nclass Planted(unittest.TestCase):\n"
                                           "    def passes(self): pass\n"
                                           "    def skips(self): self.skipTest('no browser')\n"
                                           "    def fails(self): self.fail()\nunittest.main()\n")
        [function] = re.findall(r"(?s)function\(dynamo_add_test\).*?endfunction\(\)",
                                (ROOT / "tests/CMakeLists.txt").read_text())
        cases = {"Passed": "Planted.passes", "Skipped": "Planted.passes Planted.skips",
                 "Failed": "Planted.skips Planted.fails"}
        (folder / "CMakeLists.txt").write_text(
            f"cmake_minimum_required(VERSION 4.4)\nproject(planted NONE)\nenable_testing()\n{function}\n" + "".join(
                f"dynamo_add_test(NAME {name} COMMAND {sys.executable} planted.py {words})\n"
                for name, words in cases.items()))
        subprocess.run(["cmake", "-G", "Ninja", "."], cwd=folder, capture_output=True, check=True)
        said = subprocess.run(["ctest"], cwd=folder, capture_output=True, text=True, check=False).stdout
        for name in cases:
            self.assertRegex(said, rf"{name} [.* ]+{name}")


if __name__ == "__main__":
    unittest.main()

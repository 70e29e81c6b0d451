#!/usr/bin/env python3
"""Plants findings in a small project, and expects lint.py to fail on each."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import lint

BAD_CPP = "inline int BadName() { return 0; }\n"
PROJECT = {
    "CMakeLists.txt": """cmake_minimum_required(VERSION 4.4)
project(planted CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
add_custom_command(OUTPUT made.inc COMMAND touch made.inc)
add_library(planted daemon/new.cc daemon/old.cc tests/new_test.cc made.inc)
target_include_directories(planted PRIVATE . ${CMAKE_BINARY_DIR})
""",
    "daemon/moved.h": "#pragma once\nusing Number = int;\ninline int OldName() { return 0; }\n",
    "daemon/new.h": "#pragma once\nstruct Fine {};\n",
    "daemon/old.cc": "int OldSource() { return 0; }\n",
    "daemon/new.cc": '#include "daemon/moved.h"\n#include "daemon/new.h"\nNumber twice(Number n) { return 2 * n; }\n',
    "tests/new_test.cc": '#include "made.inc"\n',
    "tests/untyped.py": "def same(value):\n    return value\n",
    "script": '#!/bin/sh\necho "$1"\n',
    "tool": "#!/usr/bin/env python3\n",
}


class LintTest(unittest.TestCase):
    root: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.root = Path(tempfile.mkdtemp(prefix="lint test."))
        cls.addClassCleanup(shutil.rmtree, cls.root)
        for folder in ("daemon", "tests/tidy"):
            (cls.root / folder).mkdir(parents=True)
        for name in (".clang-tidy", "tests/.clang-tidy", "tests/tidy/lint.py"):
            shutil.copy(lint.ROOT / name, cls.root / name)
        for name, text in PROJECT.items():
            (cls.root / name).write_text(text)
        lines = (lint.ROOT / lint.EXEMPT).read_text().splitlines()
        moved, old, *gone = [line.split()[0] for line in lines if line and line[0] != "#"]
        (cls.root / lint.EXEMPT).write_text(
            f"{moved} daemon/moved.h\n{old} daemon/old.cc\n" + "".join(f"{name} -\n" for name in gone))

    def expect(self, status: int, words: str, *files: str) -> None:
        done = subprocess.run(["tests/tidy/lint.py", *files], cwd=self.root, text=True,
                              env=dict(os.environ, XDG_CACHE_HOME=str(self.root / "build/cache")),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(words, done.stdout)
        self.assertEqual(done.returncode, status, done.stdout)

    def plant(self, name: str | Path, text: str) -> None:
        """Appends to a file until the test ends."""
        path = self.root / name
        if path.exists():
            self.addCleanup(path.write_text, path.read_text())
        else:
            self.addCleanup(path.unlink)
        with path.open("a") as file:
            file.write(text)

    def test_a_clean_project_passes_and_is_cached(self) -> None:
        self.expect(0, "2 more exempt")
        self.expect(0, " 0 passed")

    def test_each_linter_fails_on_its_finding(self) -> None:
        for name, text, words in (
                ("daemon/new.cc", BAD_CPP, "readability-identifier-naming"),
                ("tests/new_test.cc", BAD_CPP, "readability-identifier-naming"),
                ("daemon/never_included.h", BAD_CPP, "readability-identifier-naming"),
                ("daemon/stray.cc", "", "no CMake target"),
                ("script", "echo $1\n", "SC2086"),
                ("tests/untyped.py", "import os\n", "imported but unused"),
                ("tool", "def same(value):\n    return value\n", "no-untyped-def")):
            with self.subTest(name):
                self.plant(name, text)
                self.expect(1, words, name)
        self.expect(1, " 7 failed", "--each")
        self.expect(1, " 6 failed")  # the two sources are one unit

    def test_a_unit_reports_each_new_file(self) -> None:
        names = {"daemon/new.cc": "InSource", "daemon/new.h": "InHeader", "tests/new_test.cc": "InTest"}
        for name, function in names.items():
            self.plant(name, BAD_CPP.replace("BadName", function))
            self.expect(1, f"invalid case style for function '{function}'")

    def test_each_file_by_itself_shows_what_a_unit_hides(self) -> None:
        self.plant("daemon/new.cc", "namespace far {\nint unused();\n}\nusing far::unused;\n")
        self.plant("daemon/new.h", "Number lacks_an_include();\n")
        self.expect(1, "misc-unused-using-decls", "--each")
        self.expect(1, "unknown type name 'Number'", "--each")

    def test_another_clone_takes_the_cache(self) -> None:
        self.expect(0, " 0 failed")
        clone = Path(self.enterContext(tempfile.TemporaryDirectory()), "clone")
        self.root = shutil.copytree(self.root, clone)
        shutil.rmtree(clone / "build/lint")
        self.expect(0, " 0 passed")

    def test_a_changed_header_is_not_taken_from_the_cache(self) -> None:
        self.expect(0, " 0 failed", "daemon/new.cc")
        self.plant("daemon/moved.h", "void twice(Number n);\n")
        self.expect(1, "clang-diagnostic-error", "daemon/new.cc")

    def test_a_changed_configuration_is_not_taken_from_the_cache(self) -> None:
        self.expect(0, " 0 failed", "daemon/new.cc")
        self.plant("daemon/.clang-tidy",
                   "InheritParentConfig: true\nChecks: modernize-use-trailing-return-type\n")
        self.expect(1, "modernize-use-trailing-return-type", "daemon/new.cc")
        self.expect(1, "modernize-use-trailing-return-type")

    def test_the_exempt_list_cannot_grow(self) -> None:
        self.plant(lint.EXEMPT, "daemon/new.cc\n")
        self.expect(1, "the first column has changed")

    def test_an_exempt_file_must_exist(self) -> None:
        moved = self.root / "daemon/moved.h"
        self.addCleanup(moved.rename(moved.with_name("elsewhere.h")).rename, moved)
        self.expect(1, "daemon/moved.h is gone")


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""What is installed has a C++ runtime of its own, which Debian's libraries cannot see.

    usage: runtime_test.py FILE...

A template of std that both sides export is linked to one copy, and then uses the state of the wrong
runtime: std::call_once crashes that way.
"""
import re
import subprocess
import sys
import unittest

FILES = sys.argv[1:]


def output_of(*words):
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout


class Runtime(unittest.TestCase):
    def test_no_file_needs_a_newer_runtime_than_debian_has(self):
        self.assertTrue(FILES, __doc__)
        for file in FILES:
            with self.subTest(file):
                self.assertNotIn("libstdc++", output_of("readelf", "--dynamic", file))
                versions = re.findall(r"Name: GCC_(\d+)", output_of("readelf", "--version-info", file))
                self.assertLessEqual(max(map(int, versions)), 12)

    def test_no_file_exports_a_part_of_its_runtime(self):
        for file in FILES:
            with self.subTest(file):
                symbols = output_of("nm", "--dynamic", "--defined-only", "--just-symbols", file).split()
                self.assertEqual([name for name in symbols if re.match(r"_Z(T[ISV]|Z)?N?K?St|__cxa_|__once", name)], [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])

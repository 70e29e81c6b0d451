"""A sanitizer's report fails a long part, also if the test ignores the process that made it."""
import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PLANTED = """
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

// ThreadSanitizer records accesses per 8 bytes, without a lock. If the two variables shared those
// bytes, the loop that polls one could overwrite the record of the write to the other.
static long shared, written;

static void* write_shared(void* unused) {
    shared = 1;
    __atomic_store_n(&written, 1, __ATOMIC_RELAXED);
    return unused;
}

int main(int count, char** words) {
    if (!strcmp(words[1], "overrun")) return ((char*)malloc(1))[count];
    if (!strcmp(words[1], "overflow")) return INT_MAX + count;
    if (!strcmp(words[1], "leak"))
        for (int i = 0; i < 100; ++i) memset(malloc(8), 0, 8);
    if (!strcmp(words[1], "race")) {
        pthread_t thread;
        pthread_create(&thread, NULL, write_shared, NULL);
        while (!__atomic_load_n(&written, __ATOMIC_RELAXED)) {}
        shared = 2;
        pthread_join(thread, NULL);
    }
}
"""
PART = """
set -euo pipefail
. .ci/packages.sh
. .ci/long.sh
skipped=/dev/null command=$1
long_planted() { eval "$command"; }
run_long planted
"""


def run_part(command):
    return subprocess.run(["bash", "-c", PART, "check", command], cwd=ROOT, capture_output=True, text=True,
                          check=False)


class Reports(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.programs = cls.enterClassContext(tempfile.TemporaryDirectory())
        for name, sanitizers in (("asan", "address,undefined"), ("tsan", "thread")):
            subprocess.run(["clang-22", "-xc", "-", f"-fsanitize={sanitizers}", "-fno-sanitize-recover=all",
                            "-o", f"{cls.programs}/{name}"], input=PLANTED, text=True, check=True)

    def run_ignored(self, program):
        return run_part(f"ASAN_OPTIONS= LSAN_OPTIONS= TSAN_OPTIONS= {self.programs}/{program} 2>/dev/null || true")

    def test_a_report_fails_the_part(self):
        for program, report in (("asan overrun", "heap-buffer-overflow"), ("asan overflow", "integer overflow"),
                                ("asan leak", "memory leaks"), ("tsan race", "data race")):
            with self.subTest(program):
                done = self.run_ignored(program)
                self.assertEqual(done.returncode, 1)
                self.assertIn(report, done.stderr)

    def test_without_a_report_the_part_keeps_its_result(self):
        self.assertEqual(self.run_ignored("asan nothing").returncode, 0)
        self.assertEqual(self.run_ignored("tsan nothing").returncode, 0)
        self.assertEqual(run_part("false; true").returncode, 1)
        self.assertEqual(run_part("exit 130").returncode, 130)


if __name__ == "__main__":
    unittest.main()

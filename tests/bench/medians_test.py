#!/usr/bin/python3 -B
"""The medians that tests/bench/figures prints."""
import unittest

from medians import medians


class Medians(unittest.TestCase):
    def test_each_figure_has_its_own_median_and_stays_aligned(self):
        self.assertEqual(medians(["bdb     900  10.5", "bdb  11,000   9.5", "bdb   2,000   0.1"]), "bdb   2,000   9.5")

    def test_similar_rows_stay_apart(self):
        self.assertEqual(medians(["1 7\n2 30", "1 9\n2 10", "1 8\n2 20"]), "1 8\n2 20")
        self.assertEqual(medians(["p99 1\np99.9 5", "p99.9 6\np99 2", "p99 3\np99.9 7"]), "p99 2\np99.9 6")

    def test_a_line_of_only_some_runs_is_kept_and_marked(self):
        lines = medians(["900 KiB", "1.1 MiB", "1.2 MiB"]).splitlines()
        self.assertEqual(lines, [f"{size}  (no median: not in every run)" for size in ("900 KiB", "1.1 MiB", "1.2 MiB")])


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Each alert fires on the metrics of real daemons with its fault, and none on those of healthy ones.
promtool repeats a scrape for as long as the alert waits.

    usage: alerts_test.py BIN [TEST...]
"""
import json
import pathlib
import re
import sys
import tempfile
import unittest

from harness import BIN, Daemon, LocalCluster, eventually
from overload import SLOW_DISKS, burst_on_slow_disks
from support.blocks import record_blocks, zero

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import slow_disk  # noqa: E402

RULES = pathlib.Path(__file__).resolve().parents[2] / "daemon/packaging/alerts.yml"


class Alerts(unittest.TestCase):
    def start(self, nodes, *options, environment=None):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = LocalCluster(BIN, self.scratch, nodes, spare=1)
        self.cluster.environment.update(environment or {})
        self.addCleanup(self.cluster.clean)
        self.cluster.start("--partitions", "4", *options)

    def do(self, script):
        self.cluster.ok("bash", "-ec", script)

    def fill(self):
        self.do(r"printf '%0100d\tv\n' {1..2000} | dyn-put --batch - --format tsv --timeout 20s")

    def scrape(self):
        lines = self.cluster.run("dyn-stats", "--all", "--format", "prom").stdout.decode().splitlines()
        return {series: float(value) for series, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}

    def firing(self, minutes, before):
        """Counters go on rising as they have since `before`."""
        series = [{"series": name, "values": f"{value:f}+{rise:f}x{minutes}"} for name, value in self.scrape().items()
                  for rise in [value - before.get(name, 0) if before and "_total{" in name else 0] if "_bucket" not in name]
        query = {"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{minutes}m", "exp_samples": []}
        (self.scratch / "test.yml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [
            {"interval": "1m", "input_series": series, "promql_expr_test": [query]}]}))
        done = self.cluster.run("promtool", "test", "rules", "test.yml")
        names = set(re.findall(r'alertname="(\w+)"', (done.stdout + done.stderr).decode()))
        self.assertEqual(done.returncode != 0, bool(names), done)
        return names

    def fires(self, minutes=70, before=None, seconds=60):
        name = self.id().split("test_")[-1]
        eventually(lambda: name in self.firing(minutes, before), f"{name} fires", seconds, 0.5)

    def test_each_alert_has_a_test(self):
        for name in re.findall(r"alert: (\w+)", RULES.read_text()):
            self.assertTrue(hasattr(self, f"test_{name}"), name)

    def test_a_healthy_cluster(self):
        self.start(3)
        before = self.scrape()
        self.do("dyn-put k v; dyn-get k; ! dyn-get absent; dyn-repair scrub; dyn-repair run")
        # The disk of this machine may be full.
        self.assertEqual(self.firing(1500, before) - {"DynamoDiskNearlyFull"}, set())

    def test_DynamoNodeDown(self):
        self.start(3)
        self.do("dyn-cluster kill n2")
        self.fires()

    def test_DynamoCopiesMissing(self):
        self.start(4)
        self.fill()
        self.do("dyn-ring throttle pause; dyn-cluster kill n4; until dyn-ring remove n4 --lost; do sleep 1; done; dyn-ring commit")
        self.fires()

    def test_DynamoStatisticsMissing(self):
        self.start(1)
        self.cluster.environment["DYN_PROFILE"] = "the collector has lost it"
        self.fires()

    def test_DynamoPartitionsLost(self):
        self.start(1)
        self.do("dyn-put k v; dyn-cluster stop; rm -r cluster/n1/shard-*; dyn-cluster start")
        self.fires()

    def test_DynamoDiskNearlyFull(self):
        self.start(1)
        self.do("dyn-cluster stop; mkdir disk")
        disk = self.scratch / "disk"
        daemon = Daemon("full", self.scratch / "log", [
            "unshare", "-rm", "sh", "-ec", f"mount -t tmpfs -o size=1g x {disk}; fallocate -l 925m {disk}/other;"
            f"exec {BIN}/dynamod --data-dir {disk}/data --partitions 4 --listen {self.cluster.addresses[0]}"])
        self.addCleanup(daemon.kill)
        daemon.start()
        self.fires()

    def test_DynamoOutageFillsDisk(self):
        self.start(3)
        # Growth is known after a minute. This much fills a terabyte in three days.
        self.do("dyn-cluster kill n2; dyn-bench load -q --keys 500 --value-size 500000 --in-flight 4")
        self.fires(seconds=150)

    def test_DynamoHintsWait(self):
        self.start(3)
        self.do("dyn-cluster kill n2; dyn-put k v")
        self.fires()

    def test_DynamoRebuilding(self):
        self.start(3)
        self.do("dyn-put k v; dyn-cluster stop; rm -r cluster/n1/shard-*; dyn-cluster restart n1")
        self.fires()

    def test_DynamoDataQuarantined(self):
        self.start(1)
        self.fill()
        self.do("dyn-cluster kill n1; rm cluster/n1/shard-000/log.*; dyn-cluster restart n1")
        self.fires()

    def test_DynamoTablesSalvaged(self):
        self.start(1)
        self.fill()
        self.do("dyn-cluster stop")
        zero(record_blocks(self.scratch / "cluster/n1/shard-000", 1)[1])
        self.do("dyn-cluster start; dyn-repair scrub || true")
        self.fires()

    def test_DynamoScrubOverdue(self):
        self.start(1, "--scrub-interval", "0")
        self.fires(1500)

    def test_DynamoComparisonsOverdue(self):
        self.start(3, "--exchange-interval", "1h", "--exchange-pass", "24h")
        self.fires(130)

    def test_DynamoRequestsFail(self):
        self.start(3)
        before = self.scrape()
        self.do("dyn-cluster kill n2; dyn-cluster kill n3; dyn-put k v || true")
        self.fires(before=before)

    def test_DynamoShedsLoad(self):
        self.start(3, environment=SLOW_DISKS)
        with burst_on_slow_disks(self.cluster):
            self.fires()

    def test_DynamoDiskSlow(self):
        self.start(1, environment=slow_disk.environment(BIN))
        slow_disk.delay(self.scratch, 300)
        self.do("for n in 1 2 3 4 5; do dyn-put k v --timeout 20s; done")
        self.fires()

    def test_DynamoSlowWrites(self):
        self.start(2, "--replica-timeout", "10s", "--request-timeout", "20s")
        self.do("dyn-put k v; dyn-cluster pause n2; dyn-put k w --timeout 20s & sleep 2; dyn-cluster resume n2; wait")
        self.fires()


if __name__ == "__main__":
    unittest.main()

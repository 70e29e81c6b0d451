#!/usr/bin/env python3
"""The dashboard and the alert rules in a real Prometheus, which reads the statistics of a cluster.

    usage: dashboard_test.py BIN [TEST...]
"""
import http.server
import json
import math
import pathlib
import shutil
import subprocess
import threading
import unittest
import urllib.error
import urllib.parse
import urllib.request

from harness import Tools, free_base_port

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "daemon/packaging"
MOST = {"percentunit": 1, "s": 60}  # in microseconds, a latency would seem to take longer


@unittest.skipUnless(shutil.which("prometheus"), "prometheus is missing: Debian has a package")
class Dashboard(Tools):
    nodes = 3

    def setUp(self):
        test = self

        class Statistics(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                text = test.tool("dyn-stats", "--all", "--format", "prom").stdout
                self.send_response(200)
                self.send_header("Content-Type", "text/plain; version=0.0.4")
                self.end_headers()
                self.wfile.write(text)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Statistics)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        config = {"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                  "rule_files": [str(PACKAGING / "alerts.yml")],
                  "scrape_configs": [{"job_name": "dynamo", "static_configs": [
                      {"targets": [f"127.0.0.1:{server.server_port}"]}]}]}
        path = pathlib.Path(self.scratch, "prometheus.yml")
        path.write_text(json.dumps(config))  # JSON is YAML too
        self.address = f"127.0.0.1:{free_base_port(1)}"
        prometheus = subprocess.Popen(
            ["prometheus", f"--config.file={path}", f"--web.listen-address={self.address}",
             f"--storage.tsdb.path={self.scratch}/prometheus", "--log.level=error"])
        self.addCleanup(prometheus.wait)
        self.addCleanup(prometheus.terminate)

    def ask(self, what, **parameters):
        """Returns what Prometheus answers; nothing while it starts."""
        query = urllib.parse.urlencode(parameters)
        try:
            with urllib.request.urlopen(f"http://{self.address}/api/v1/{what}?{query}") as reply:
                return json.load(reply)["data"]
        except urllib.error.HTTPError as error:
            self.assertEqual(error.code, 503, f"{parameters}: {error.read()}")
        except urllib.error.URLError:
            pass
        return {}

    def values(self, query):
        """Returns the numbers of a query for all nodes, each with its labels."""
        result = self.ask("query", query=query.replace("$node", ".*")).get("result", [])
        return [(one["metric"], float(one["value"][1])) for one in result]

    def requests(self):
        """Some of each kind; one node then repairs another, which was not up for a write."""
        lines = "".join(f'{{"key":"shown:{n}","value":"{n}"}}\n' for n in range(100))
        keys = "".join(f"shown:{n}\n" for n in range(100))
        self.ok("dyn-put", "--batch", "-", stdin=lines)
        self.ok("dyn-get", "--batch", "-", stdin=keys)
        self.ok("dyn-del", "--batch", "-", stdin=keys)

    def test_every_panel_shows_data(self):
        panels = [panel for panel in json.loads((PACKAGING / "dashboard.json").read_text())["panels"]
                  if panel["type"] != "row"]
        self.assertGreater(len(panels), 10)
        by_legend = {target["legendFormat"]: target["expr"] for panel in panels
                     for target in panel["targets"]}

        def rates():
            self.requests()
            return [value for kind in ("get", "put", "delete")
                    for _, value in self.values(by_legend[kind])]
        self.eventually(lambda: len(rates()) == 3 and min(rates()) > 0, "rates of all requests")
        for panel in panels:
            unit = panel["fieldConfig"]["defaults"]["unit"]
            for target in panel["targets"]:
                with self.subTest(panel["title"], query=target["expr"]):
                    # A counter appears with its first event, and a rate needs two samples of it.
                    query, series = target["expr"], 3 if "{{node}}" in target["legendFormat"] else 1
                    self.eventually(lambda q=query, n=series: len(self.values(q)) == n,
                                    f"{series} series")
                    for _, value in self.values(query):
                        self.assertTrue(0 <= value <= MOST.get(unit, math.inf), value)
        down = next(panel for panel in panels if panel["title"] == "Nodes down")["targets"][0]
        self.assertEqual([value for _, value in self.values(down["expr"])], [0])
        self.ok("dyn-cluster", "kill", "n3")
        self.addCleanup(self.ok, "dyn-cluster", "restart", "n3")
        self.eventually(lambda: [value for _, value in self.values(down["expr"])] == [1],
                        "n3 is shown as down")

        def alerts():
            return {alert["labels"]["alertname"]: alert["labels"].get("node")
                    for alert in self.ask("alerts")["alerts"]}
        self.eventually(lambda: alerts().get("DynamoNodeDown") == "n3", "the alert for n3")


if __name__ == "__main__":
    unittest.main()

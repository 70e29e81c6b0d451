#!/usr/bin/env python3
"""dyn-http. Each response is held against openapi.json.

    usage: http_test.py BIN [TEST...]
"""
import csv
import http.client
import json
import pathlib
import re
import shutil
import socket
import subprocess
import unittest
import urllib.parse

from harness import Tools, free_base_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
API = json.loads((ROOT / "cli/http/openapi.json").read_text())
HAPROXY = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy")
TYPES = {"string": str, "integer": int, "number": (int, float), "boolean": bool, "array": list, "object": dict}
FETCH = """
const url = process.argv[1] + "/keys/node", put = (body, query, headers) => fetch(url + query, {method: "PUT", body, headers});
await put("milk", "?blind"); await put("tea", "?blind");
const got = await fetch(url), merged = (await got.json()).map(one => one.value).sort().join();
const changes = (await fetch(process.argv[1] + "/watch?prefix=node")).body.getReader();
await put(merged, "", {"Dynamo-Context": got.headers.get("Dynamo-Context")});
for (let seen = ""; !seen.includes(merged);) seen += Buffer.from((await changes.read()).value);
console.log(got.status, await (await fetch(url)).text()); process.exit();
"""


def resolved(node):
    if "$ref" not in node:
        return node
    kind, name = node["$ref"].split("/")[2:]
    return API["components"][kind][name]


class Gateway(Tools):
    daemon_options = ("--partitions", "8", "--durability", "os")

    def serve(self, *words, stderr=None):
        self.server = self.enterContext(subprocess.Popen(
            ["dyn-http", *(() if "--listen" in words else ("--listen", "127.0.0.1:0")), *words],
            env=self.environment, cwd=self.scratch, stdout=subprocess.PIPE, stderr=stderr, text=True))
        self.addCleanup(self.server.terminate)
        self.url = self.server.stdout.readline().strip()

    def connect(self):
        connection = http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=60)
        self.addCleanup(connection.close)
        return connection

    def raw(self):
        host, port = self.url.removeprefix("http://").split(":")
        return self.enterContext(socket.create_connection((host, int(port)), 60))

    def open(self, method, target, body=None, **headers):
        connection = self.connect()
        connection.request(method, target, body, {name.replace("_", "-"): value for name, value in headers.items()})
        return connection.getresponse()

    def fits(self, value, schema):
        schema = resolved(schema)
        if value is None and schema.get("nullable"):
            return
        self.assertIsInstance(value, TYPES[schema["type"]])
        for item in value if schema["type"] == "array" else ():
            self.fits(item, schema["items"])
        if schema["type"] == "object" and not schema.get("additionalProperties"):
            self.assertLessEqual(set(schema.get("required", ())), set(value))
            for name, item in value.items():
                self.fits(item, schema["properties"][name])

    def ask(self, status, method, target, body=None, **headers):
        response = self.open(method, target, body, **headers)
        response.body = response.read()
        self.assertEqual(response.status, status, response.body)
        self.assertEqual(response.headers["X-Content-Type-Options"], "nosniff")
        path = re.sub(r"^(/keys|/counters|/touch)/.*", r"\1/{key}", target.partition("?")[0])
        answers = API["paths"].get(path, {}).get(method.lower(), {}).get("responses", {})
        promised = resolved(answers.get(str(status), {"$ref": "#/components/responses/Error"}))
        self.assertLessEqual({name for name in response.headers if name.startswith(("Dynamo", "Retry"))},
                             set(promised.get("headers", ())))
        if response.body:
            kind = response.headers.get_content_type()
            schema = promised["content"][kind]["schema"]
            for line in response.body.splitlines() if "json" in kind else ():
                self.fits(json.loads(line), schema)
        return response


class Http(Gateway):
    def test_keys_are_any_bytes(self):
        self.serve()
        target = "/keys/" + urllib.parse.quote(b"any/\0\xff +?%")
        self.ask(404, "GET", target)
        self.ask(204, "PUT", target + "?ttl=1h&w=3", b"<script>\xff")
        got = self.ask(200, "GET", target + "?r=1")
        self.assertEqual(got.body, b"<script>\xff")
        self.assertGreater(float(got.headers["Dynamo-TTL"]), 3000)
        self.assertEqual(self.ask(200, "HEAD", target).headers["Content-Length"], "9")
        [line] = self.ask(200, "GET", "/keys?prefix=any%2F%00&values").body.splitlines()
        self.assertEqual(self.ok("dyn-get", "--key-encoding", "b64", json.loads(line)["key_b64"]), got.body)
        self.ask(204, "DELETE", target)
        self.assertEqual(self.ask(200, "GET", "/keys?prefix=any").body, b"")
        self.assertEqual(json.loads(self.ask(200, "POST", "/counters/n?by=-5").body), {"total": -5})

    def test_curl_and_fetch_merge_siblings(self):
        self.serve()
        script = "".join(re.findall(r"^(url=.*?)^\.Ed", (ROOT / "man/dyn-http.1").read_text(), re.S | re.M))
        script = script.replace("\\e", "\\").replace("http://127.0.0.1:7080", self.url)
        self.assertEqual(self.ok("bash", "-eo", "pipefail", "-c", script), b"annamilk,tea")
        self.assertEqual(self.ok("node", "--input-type=module", "-e", FETCH, self.url), b"300 milk,tea\n")
        self.ask(204, "PUT", "/keys/node?blind", b"jam")
        cure = "dyn-ring prefix node --last-write-wins"
        self.assertIn(cure, self.ask(300, "GET", "/keys/node").headers["Dynamo-Advice"])
        self.assertIn(cure, self.ask(409, "GET", "/keys/node?resolve=fail").body.decode())
        self.assertIn(cure, self.ask(409, "PUT", "/keys/node", b"x").body.decode())
        self.assertEqual(self.ask(200, "GET", "/keys/node?resolve=newest").body, b"jam")
        self.ask(204, "PUT", "/keys/node?overwrite", b"x")

    def test_advice_on_siblings_names_the_prefix_that_decides(self):
        self.ok("dyn-ring", "prefix", "web:tab:", "--ttl", "8h", "--commit")
        self.serve()
        for value in (b"dark", b"light"):
            self.ask(204, "PUT", "/keys/web:tab:1?blind", value)
        self.assertIn("dyn-ring prefix web:tab: --last-write-wins",
                      self.ask(300, "GET", "/keys/web:tab:1").headers["Dynamo-Advice"])
        self.ask(204, "PUT", "/keys/web:tab:1?overwrite", b"dark")

    def test_conditions_hold_on_consistent_keys_only(self):
        self.serve()
        self.ask(422, "PUT", "/keys/seat:1", b"anna", If_None_Match="*")
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        context = self.ask(204, "PUT", "/keys/seat:1", b"anna", If_None_Match="*").headers["Dynamo-Context"]
        self.ask(412, "PUT", "/keys/seat:1", b"bob", If_None_Match="*")
        self.ask(204, "PUT", "/keys/seat:1", b"carl", If_Match=f'"{context}"')
        self.ask(412, "DELETE", "/keys/seat:1", If_Match=context)
        self.ask(422, "DELETE", "/keys/other", If_Match=context)

    def test_the_description_has_all_paths_methods_and_parameters(self):
        self.serve()
        paths = re.findall(r" (/[\w/.]*)", json.loads(self.ask(400, "GET", "/nothing").body)["message"])
        self.assertEqual({path.replace("KEY", "{key}") for path in paths}, set(API["paths"]))
        for path, methods in API["paths"].items():
            target = path.replace("{key}", "k")
            self.assertEqual(set(self.ask(405, "PATCH", target).headers["Allow"].lower().split(", ")), set(methods))
            for method in set(methods) - {"head"}:
                said = json.loads(self.ask(400, method.upper(), target + "?nothing").body)["message"]
                named = [one["name"] for one in map(resolved, methods[method]["parameters"]) if one["in"] == "query"]
                self.assertIn(f"there are {', '.join(named) or 'none'};", said)
        for target in ("/keys/", "/keys/%zz", "/keys/a%", "/keys/k?r=0", "/keys/k?r=1&r=2", "/watch?since=x"):
            self.ask(400, "GET", target)

    def test_web_pages_and_other_hosts_are_kept_out(self):
        self.exits(6, "dyn-http", "--listen", "0.0.0.0:0")
        self.exits(2, "dyn-http", "--listen", "7080")
        self.serve("--read-only", "--allow-host", "gateway")
        for headers in ({"Origin": "null"}, {"Host": "localhost.example:80"}, {"Sec_Fetch_Site": "cross-site"}):
            self.ask(403, "GET", "/keys/none", **headers)
        for host in ("GATEWAY:1", "localhost", "[::1]:7080"):
            self.ask(404, "GET", "/keys/none", Host=host)
        for method, target in (("PUT", "/keys/k"), ("DELETE", "/keys/k"), ("POST", "/counters/k"),
                               ("POST", "/touch/k?ttl=1s")):
            self.ask(403, method, target)
        self.ask(403, "POST", "/batch", '[{"op": "delete", "key": "k"}]')

    def test_a_unix_socket_is_taken_over_after_a_kill(self):
        self.serve("--listen", "./socket")
        self.exits(2, "dyn-http", "--listen", "./socket")
        self.server.kill()
        self.server.wait()
        self.serve("--listen", "./socket")
        self.ok("curl", "-fsS", "--unix-socket", "socket", "-X", "PUT", "-d", "v", "http://any/keys/unix")
        self.server.terminate()
        self.assertEqual(self.server.wait(60), 0)
        self.assertFalse(pathlib.Path(self.scratch, "socket").exists())

    def test_sizes_and_connections_are_bounded(self):
        self.serve("--max-body", "1KiB", "--max-connections", "3", "--caller-timeout", "1h")
        self.assertEqual(self.open("PUT", "/keys/big", b"x" * 300_000).status, 413)
        self.assertIn(self.open("GET", "/keys/big", Cookie="x" * 33_000).status, (400, 413))
        self.serve("--max-connections", "3", "--caller-timeout", "1h")
        held = [self.raw() for _ in range(3)]
        self.assertIn(b"raise --max-connections", self.raw().recv(9999))
        held[0].sendall(b"GET /keys/none HTTP/1.1\r\nHost: localhost\r\n\r\n" * 2 +
                        b"GET /keys/none HTTP/1.0\r\nHost: localhost\r\n\r\n")
        with held[0].makefile("rb") as answers:
            self.assertEqual(answers.read().count(b"no such key"), 3)
        self.ask(404, "GET", "/keys/none")

    def test_slow_callers_and_those_that_leave_are_dropped(self):
        self.ok("dyn-bench", "load", "--prefix", "big:", "--keys", "40", "--value-size", "500KiB")
        log = pathlib.Path(self.scratch, "log")
        self.serve("--caller-timeout", "2s", "--log-requests", stderr=self.enterContext(log.open("w")))
        idle, stalled = self.raw(), self.open("GET", "/keys?prefix=big:&values")
        for target in ("/watch", "/keys/none", "/health", "/keys?values") * 5:
            with self.raw() as leaving:
                leaving.sendall(f"GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        self.assertEqual(idle.recv(1), b"")
        self.eventually(lambda: log.read_text().count(" GET /") == 21, "all streams have ended")
        self.assertRegex(log.read_text(), r"127.0.0.1 GET /keys\?prefix=big:&values 200 \d+ [\d.]+ms cut\n")
        self.assertRaises((http.client.IncompleteRead, ConnectionError), stalled.read)
        self.assertEqual(len(self.ask(200, "GET", "/keys?prefix=big:&values").body.splitlines()), 40)


class HttpStandard(Gateway):
    nodes = 1

    def answer_to(self, request):
        with self.raw() as connection, connection.makefile("rb") as answer:
            connection.sendall(request)
            return answer.read()

    def test_only_health_checks_need_no_host(self) -> None:
        self.serve("--read-only")
        for method in ("GET", "HEAD", "OPTIONS"):
            self.assertEqual(self.answer_to(f"{method} /health?degraded HTTP/1.0\r\n\r\n".encode())[9:12], b"200")
        self.ask(200, "OPTIONS", "/health?degraded")
        for target in ("/", "/metrics", "/keys", "/keys/health", "/health/../keys/a", "http://other.example/health"):
            self.assertEqual(self.answer_to(f"GET {target} HTTP/1.0\r\n\r\n".encode())[9:12], b"403", target)
        self.ask(403, "GET", "/health", Host="other.example")
        self.ask(403, "OPTIONS", "/health", Origin="null")

    def test_a_batch_has_a_line_for_each_item(self):
        self.serve()
        items = [{"op": "put", "key": "b", "value_b64": "/w==", "ttl": 60}, {"op": "touch", "key": "b", "ttl": "9h"},
                 {"key": "b"}, {"op": "delete", "key": "b"}, {"op": "touch", "key": "b", "ttl": 1}, {"key": "k" * 2000}]
        lines = list(map(json.loads, self.ask(200, "POST", "/batch", json.dumps(items)).body.splitlines()))
        self.assertEqual([line.get("existed") for line in lines], [False, True, None, True, False, None])
        self.assertGreater(lines[2]["ttl"], 3600)
        self.assertEqual(lines[5]["error"]["code"], "too_large")
        self.ask(400, "POST", "/batch", json.dumps([items[0], {"key": "b", "tll": 1}]))
        self.ask(404, "POST", "/touch/b?persist")
        self.ask(400, "POST", "/touch/b")
        self.assertEqual(json.load(self.open("GET", "/openapi.json")), API)

    def test_headers_are_obeyed_or_refused(self):
        self.serve()
        self.ask(204, "PUT", "/keys/h", b"0123456789")
        for status, name, value in ((415, "Content-Encoding", "gzip"), (400, "Content-Range", "bytes 0-0/10"),
                                    (417, "Expect", "more"), (400, "X-HTTP-Method-Override", "GET")):
            self.ask(status, "PUT", "/keys/h", b"x", **{name: value})
        for status, rest in ((400, b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nxx"),
                             (400, b"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
                             (501, b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n"),
                             (400, b"Transfer-Encoding: chunked\r\n\r\n1;" + b"x" * 3_000_000),
                             (413, b"Content-Length: 9000000\r\nExpect: 100-continue\r\n\r\n"),
                             (413, b"Content-Length: 9000000\r\n\r\n" + b"x" * 9_000_000)):
            self.assertEqual(int(self.answer_to(b"PUT /keys/h HTTP/1.1\r\nHost: localhost\r\n" + rest)[9:12]), status)
        for wanted, part in (("2-3", b"23"), ("-2", b"89"), ("7-99", b"789")):
            self.assertEqual(self.ask(206, "GET", "/keys/h", Range=f"bytes={wanted}").body, part)
        self.ask(416, "GET", "/keys/h", Range="bytes=10-")
        listing = self.answer_to(b"GET /keys?prefix=h HTTP/1.0\r\nHost: localhost\r\nConnection: keep-alive\r\n\r\n")
        self.assertTrue(listing.endswith(b'\r\n\r\n{"key":"h"}\n'), listing)

    def test_what_a_server_may_ignore_is_ignored(self):
        self.serve()
        for name, value in (("If-Modified-Since", "Fri, 29 Oct 2094 19:43:31 GMT"), ("Idempotency-Key", '"once"'),
                            ("If-Unmodified-Since", "Sat, 29 Oct 1994 19:43:31 GMT"), ("Content-MD5", "AAAA"),
                            ("Content-Digest", "sha-256=:AAAA:"), ("Range", "lines=1-2"), ("Range", "bytes=0-1,3-4")):
            with self.subTest(name=name, value=value):
                self.ask(204, "PUT", "/keys/ignored", value.encode(), **{name: value})
                self.assertEqual(self.ask(200, "GET", "/keys/ignored", **{name: value}).body, value.encode())
                self.ask(200, "GET", "/keys?prefix=ignored", **{name: value})
        self.ask(200, "HEAD", "/keys/ignored", Range="bytes=0-1")
        self.ask(204, "PUT", "/keys/ignored", b"")
        self.assertEqual(self.ask(200, "GET", "/keys/ignored", Range="bytes=0-").body, b"")

    def test_watches_take_no_threads(self):
        self.serve()
        watches = [self.open("GET", "/watch?prefix=w") for _ in range(300)]
        self.assertEqual(watches[0].headers["X-Accel-Buffering"], "no")
        self.ask(200, "GET", "/health")
        self.assertLess(len(list(pathlib.Path(f"/proc/{self.server.pid}/task").iterdir())), 20)
        self.ask(204, "PUT", "/keys/w", b"v")
        for watch in watches:
            self.assertEqual(next(line for line in map(json.loads, watch) if "key" in line)["value"], "v")
        self.assertIn(b"token", self.ask(200, "GET", "/watch?timeout=10ms").body)

    def test_a_stop_cuts_no_answer(self):
        self.serve()
        for byte in b"abcdefg":
            self.ask(204, "PUT", "/keys/large?blind", bytes([byte]) * 1_000_000)
        response = self.open("GET", "/keys/large")
        self.server.terminate()
        self.eventually(lambda: self.tool("curl", self.url + "/keys/none").returncode == 7, "it has stopped listening")
        self.assertEqual(len(json.load(response)), 7)
        self.assertEqual(self.server.wait(60), 0)


class HttpFailures(Gateway):
    def test_show_in_every_path(self):
        self.serve()
        self.ok("dyn-ring", "prefix", "<img src=x>", "--ttl", "1h")
        self.ok("dyn-ring", "commit", "--wait")
        self.eventually(lambda: self.open("GET", "/health").status == 200, "healthy")
        self.assertNotIn(b"<img", self.ask(200, "GET", "/").body)
        watch = self.open("GET", "/watch?prefix=w")
        token = json.loads(watch.readline())["token"]
        self.ok("dyn-cluster", "kill", "n2")
        self.ask(204, "PUT", "/keys/w", b"v")
        self.assertEqual(next(line for line in map(json.loads, watch) if "key" in line)["value"], "v")
        again = self.open("GET", "/watch?prefix=w&since=" + token)
        self.assertEqual(next(line for line in map(json.loads, again) if "key" in line)["key"], "w")
        self.assertIn("n2", json.loads(self.ask(503, "GET", "/health").body)["verdict"])
        self.ask(200, "GET", "/health?degraded")
        self.assertIn(b'dynamo_up{node="n2"} 0', self.ask(200, "GET", "/metrics").body)
        for node in ("n1", "n3"):
            self.ok("dyn-cluster", "kill", node)
        for target in ("/keys/w", "/keys", "/watch", "/health?degraded"):
            self.ask(503, "GET", target)
        self.assertEqual(json.loads(self.ask(503, "PUT", "/keys/w", b"v").body)["applied"], "no")
        self.assertEqual(self.ask(200, "GET", "/metrics").body.count(b"} 0\n"), 3)
        self.server.terminate()
        self.assertEqual(self.server.wait(60), 0)
        self.assertRaises(http.client.IncompleteRead, watch.read)


@unittest.skipUnless(shutil.which("prometheus"), "./check --long installs it")
class Scrapes(Gateway):
    def test_of_a_real_prometheus_find_all_nodes(self):
        self.serve()
        pathlib.Path(self.scratch, "prometheus.yml").write_text(json.dumps({"scrape_configs": [
            {"job_name": "dynamo", "scrape_interval": "1s", "static_configs": [{"targets": [self.url[7:]]}]}]}))
        address = f"127.0.0.1:{free_base_port(1)}"
        prometheus = self.enterContext(subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
             f"--web.listen-address={address}"], cwd=self.scratch, stderr=subprocess.DEVNULL))
        self.addCleanup(prometheus.kill)
        self.eventually(lambda: b'"3"]' in self.tool(
            "curl", "-s", f"http://{address}/api/v1/query?query=sum(dynamo_up)").stdout, "three nodes are up")


@unittest.skipUnless(HAPROXY, "./check --long installs it")
class Haproxy(Gateway):
    def start_proxy(self) -> None:
        """Requests go to the manual's backend, or to the one that the header Backend names."""
        gateway = self.url.removeprefix("http://")
        [backend] = re.findall(r"^(backend .*?)^\.Ed", (ROOT / "man/dyn-http.1").read_text(), re.S | re.M)
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        pathlib.Path(self.scratch, "haproxy.cfg").write_text(f"""
            global
                maxconn 100
            defaults
                mode http
                timeout connect 60s
                timeout client 60s
                timeout server 60s
                timeout check 60s
            frontend callers
                bind fd@{listener.fileno()}
                stats uri /stats
                use_backend %[req.hdr(Backend)]
                default_backend dynamo
            {backend.replace("127.0.0.1:7080", gateway)}
            backend bare
                option httpchk /health
                server gateway1 {gateway} check
            backend unchecked
                server gateway1 {gateway}\n""")
        proxy = self.enterContext(subprocess.Popen(
            [HAPROXY, "-db", "-f", "haproxy.cfg"], cwd=self.scratch, pass_fds=[listener.fileno()]))
        self.addCleanup(proxy.kill)
        self.url = f"http://127.0.0.1:{listener.getsockname()[1]}"

    def wait_for_checks(self, **wanted: str) -> None:
        def checks() -> dict[str, str]:
            with self.open("GET", "/stats;csv", Connection="close") as response:
                rows = csv.DictReader(response.read().decode().splitlines())
            return {row["# pxname"]: f"{row['status']} {row['check_code']}" for row in rows if row["check_code"]}
        self.eventually(lambda: checks() == wanted, f"the checks are {wanted}", 120)

    def expect_only_errors(self, backend: str) -> None:
        for prefix in ("plain:", "session:", "seat:"):
            for request in ("GET /keys/{}kept", "HEAD /keys/{}kept", "GET /keys/{}absent", "PUT /keys/{}new",
                            "DELETE /keys/{}absent", "POST /touch/{}absent?ttl=1h", "GET /keys?prefix={}"):
                with self.subTest(backend=backend, request=request.format(prefix)):
                    response = self.open(*request.format(prefix).split(), Backend=backend)
                    self.assertIn(response.status, (503, 504), response.read())

    def test_a_loss_of_the_majority_fails_the_check_and_looks_like_no_result(self) -> None:
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        self.ok("dyn-ring", "prefix", "session:", "--last-write-wins", "--commit")
        self.serve()
        self.start_proxy()
        self.wait_for_checks(dynamo="UP 200", bare="UP 200")

        self.ok("dyn-cluster", "kill", "n2")
        self.wait_for_checks(dynamo="UP 200", bare="DOWN 503")
        kept = ("/keys/plain:kept", "/keys/session:kept", "/keys/seat:kept")
        for target in kept:
            self.ask(204, "PUT", target, b"anna")

        self.ok("dyn-cluster", "kill", "n3")
        # This is what callers get until the check has failed.
        self.expect_only_errors("unchecked")
        self.wait_for_checks(dynamo="DOWN 503", bare="DOWN 503")
        self.expect_only_errors("dynamo")

        self.ok("dyn-cluster", "restart", "n2")
        self.ok("dyn-cluster", "restart", "n3", "--wait", "60s")
        self.wait_for_checks(dynamo="UP 200", bare="UP 200")
        for target in kept:
            self.assertEqual(self.ask(200, "GET", target).body, b"anna")
        self.ask(404, "GET", "/keys/plain:absent")


if __name__ == "__main__":
    unittest.main()

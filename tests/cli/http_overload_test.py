#!/usr/bin/env python3
"""dyn-http with more load than the cluster takes.

    usage: http_overload_test.py BIN [TEST...]
"""
import json
import pathlib
import socket
import struct
import unittest

from http_test import Gateway
from overload import SMALL_MEMTABLES, far_end, full_memtables, paused

LARGE = b"x" * 1_000_000


class Refusals(Gateway):
    nodes = 1

    def is_refused(self, cause, *request):
        response = self.ask(503, *request)
        error = json.loads(response.body)
        self.assertEqual((response.headers["Retry-After"], error["code"], error["applied"]), ("1", "busy", "no"))
        self.assertRegex(error["message"], f"^overloaded: .*{cause}")


class HttpOverload(Refusals):
    def send(self, *request):
        """Returns the connection when the gateway has read the request."""
        connection = self.connect()
        connection.request(*request)
        self.eventually(lambda: far_end(connection.sock)[0] == 0, "it is read")
        return connection

    def test_idle_connections_are_probed(self):
        self.serve()
        idle = self.raw()
        self.eventually(lambda: far_end(idle)[1], "keepalive is armed")

    def test_large_requests_wait_or_are_refused_and_small_ones_pass_them(self):
        self.serve()
        self.ask(204, "PUT", "/keys/first", b"v")
        with paused(self):
            patient = [self.send("PUT", f"/keys/large:{number}?timeout=1h", LARGE) for number in range(12)]
            self.is_refused("large requests", "PUT", "/keys/refused?timeout=1s", LARGE)
            batch = [{"op": "put", "key": "refused", "value": "x" * 100_000}]
            self.is_refused("large requests", "POST", "/batch?timeout=1s", json.dumps(batch))
            # Only the pause fails it.
            self.assertNotIn(b"large requests", self.open("PUT", "/keys/small?timeout=1s", b"v").read())
        self.assertEqual([one.getresponse().status for one in patient], [204] * 12)
        self.ask(404, "GET", "/keys/refused")

    def test_a_reader_of_large_values_waits_too(self):
        self.serve()
        self.ask(204, "PUT", "/keys/read", LARGE)
        reader = self.send("GET", "/keys/read")
        self.assertEqual(reader.getresponse().read(), LARGE)
        with paused(self):
            for number in range(12):
                self.send("PUT", f"/keys/other:{number}?timeout=1h", LARGE)
            reader.request("GET", "/keys/read?timeout=1s")
            self.assertIn(b"overloaded: ", reader.getresponse().read())

    def test_a_request_keeps_its_place_after_its_caller_has_left(self):
        log = pathlib.Path(self.scratch, "log")
        self.serve("--max-connections", "1", "--log-requests", stderr=self.enterContext(log.open("w")))
        with paused(self):
            leaving = self.send("PUT", "/keys/left?timeout=1h", b"v")
            leaving.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            leaving.close()
            self.eventually(lambda: " cut" in log.read_text(), "it has noticed")
            self.is_refused("--max-connections", "GET", "/openapi.json")
        self.eventually(lambda: self.open("GET", "/keys/left").status == 200, "the place is free")

    def test_pages_that_have_waited_for_a_thread_are_refused(self):
        self.serve("--timeout", "2s")
        with paused(self):
            callers = [self.connect() for _ in range(48)]
            for caller in callers:
                caller.request("GET", "/health")
            refused = [caller for caller in callers if caller.getresponse().headers["Retry-After"]]
        self.assertIn(len(refused), range(16, 33))


class HttpOverloadedNode(Refusals):
    daemon_options = SMALL_MEMTABLES

    def test_its_refusal_is_a_503_with_retry_after(self):
        put = {"op": "put", "key": "k", "value": "v"}
        with full_memtables(self):
            self.serve("--timeout", "3s")
            self.is_refused("the disk of n1", "PUT", "/keys/k", b"v")
            self.is_refused("the disk of n1", "POST", "/batch", json.dumps([put]))
            lines = self.ask(200, "POST", "/batch", json.dumps([{"key": "absent"}, put])).body.splitlines()
            self.assertEqual([json.loads(line).get("error", {}).get("code") for line in lines], [None, "busy"])


if __name__ == "__main__":
    unittest.main()

"""Requests with default options: a tool with --batch, whose list is written at a fixed rate."""
import json
import subprocess
import tempfile
import threading
import time

import bench
import cleanup
from support import Stuck

PARTIAL = 7  # exit status of a batch
TICK = 0.01


class Feed:
    """`key_of` maps the number of an item to its key. dyn-put stores each key as its value."""

    def __init__(self, programs, tool, rate, key_of):
        self.tool, self.rate, self.key_of = tool, rate, key_of
        self.sent = []  # (key, time)
        self.errors = []  # (key, error)
        self.out = tempfile.TemporaryFile("w+", dir=programs.scratch)
        # A request that hangs must not delay the start of the others.
        self.process = subprocess.Popen(
            [tool, "--batch", "-", "--in-flight", "4096", "--timeout", "2s", "--quiet"],
            env=programs.environment, stdin=subprocess.PIPE, stdout=self.out, text=True)
        cleanup.later(self.process.kill)
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        began = time.monotonic()
        while not self.done.wait(TICK):
            now = time.monotonic()
            for number in range(len(self.sent), int((now - began) * self.rate)):
                key = self.key_of(number)
                line = json.dumps({"key": key, "value": key}) if self.tool == "dyn-put" else key
                self.process.stdin.write(line + "\n")
                self.sent.append((key, now))
            self.process.stdin.flush()

    def stop(self):
        self.done.set()

    def finish(self):
        """Waits for all answers."""
        self.stop()
        self.thread.join()
        self.process.communicate(timeout=bench.PATIENCE)
        if self.process.returncode not in (0, PARTIAL):
            raise Stuck(f"{self.tool}: exit {self.process.returncode}")
        with self.out:
            self.out.seek(0)
            self.errors = [(item["key"], item["error"]) for item in map(json.loads, self.out)
                           if "error" in item]

    def acknowledged(self):
        """For a feed that names each key once."""
        failed = dict(self.errors)
        return [key for key, _ in self.sent if key not in failed]

#!/usr/bin/env python3
"""What the tools write, and how they end: full disks, pipes, links, Ctrl-C; real daemons.

    usage: outputs_test.py BIN [TEST...]
"""
import base64
import json
import os
import pathlib
import pty
import signal
import subprocess
import time
import unittest

from harness import BIN, Tools


class Outputs(Tools):
    daemon_options = ("--partitions", "32")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        lines = "".join(f"key:{number}\t{'v' * 100}\n" for number in range(1500))
        stored = cls.tool("dyn-put", "--batch", "-", "--format", "tsv", stdin=lines)
        assert stored.returncode == 0, stored.stderr
        for value in ("one", "two"):
            cls.tool("dyn-put", "--blind", "siblings", value)

    def path(self, name):
        return pathlib.Path(self.scratch, name)

    def says(self, code, needle, script):
        done = self.shell(script)
        self.assertEqual(done.returncode, code, (script, done.stdout[-500:], done.stderr))
        self.assertIn(needle, done.stderr.decode(), script)
        return done

    def test_every_tool_says_when_it_cannot_print(self):
        for tool in sorted(path.name for path in BIN.glob("dyn-*")):
            if tool not in ("dyn-sim", "dyn-docgen"):
                self.says(8, "cannot write to standard output: No space left on device",
                          f"{tool} --help >/dev/full")

    def test_an_export_onto_a_full_disk_is_no_success(self):
        self.shell("dyn-keys >keys")
        for command in ("dyn-get key:1", "dyn-get --all siblings", "dyn-get --stat key:1",
                        "dyn-get --where key:1", "dyn-get --replicas key:1",
                        "dyn-get --batch @keys", "dyn-keys", "dyn-keys --format json", "dyn-dump",
                        "dyn-put --print-context new x", "dyn-put new x --format json",
                        "dyn-del --prefix key: --dry-run", "dyn-merge siblings --with 'sort -u' "
                        "--format json", "dyn-update --print key:1 -- cat", "dyn-ring status",
                        "dyn-ring show", "dyn-ring show --svg -", "dyn-ring report --html -",
                        "dyn-ring members",
                        "dyn-repair status", "dyn-repair list", "dyn-repair gc", "dyn-stats",
                        "dyn-stats --watch 100ms", "dyn-merkle-diff n1 n2 --format json",
                        "dyn-bench run --prefix b: --keys 5 --count 5", "dyn-cluster list"):
            with self.subTest(command):
                probe = self.shell(f"timeout -s KILL 60 {command} | head -c 1")
                if probe.stdout:
                    self.says(8, "cannot write to standard output", f"{command} >/dev/full")

    def test_a_closed_output_is_not_taken_for_another_file(self):
        self.says(8, "cannot write to standard output", "dyn-get key:1 >&-")
        self.assertEqual(self.shell("dyn-put closed x <&- >&- 2>&-").returncode, 0)

    def test_a_reader_that_has_seen_enough_ends_a_tool_quietly(self):
        self.shell("dyn-keys >keys")
        done = self.shell("for t in dyn-keys dyn-dump 'dyn-get --batch @keys' 'dyn-stats --watch "
                          "10ms'; do $t 2>said | head -c 9 >/dev/null; cat said; done")
        self.assertEqual(done.stdout, b"")

    def test_a_dump_that_fails_leaves_the_old_one(self):
        self.ok("dyn-dump", "-o", "latest.dump")
        before = self.path("latest.dump").read_bytes()
        # As on a full disk: no file may grow over 16 KiB.
        self.says(8, "the old file is unchanged",
                  "trap '' XFSZ; ulimit -f 16; dyn-dump -o latest.dump")
        self.assertEqual(self.path("latest.dump").read_bytes(), before)
        self.assertEqual(sorted(self.path(".").glob("latest.dump?*")), [])
        killed = ("n2", "n3")
        for node in killed:
            self.ok("dyn-cluster", "kill", node)
        try:
            done = self.tool("dyn-dump", "-o", "latest.dump", "--timeout", "1s", timeout=600)
        finally:
            for node in killed:
                self.ok("dyn-cluster", "restart", node)
        said = done.stderr.decode()
        self.assertEqual(done.returncode, 7, said)
        self.assertIn("kept as", said)
        self.assertIn("latest.dump.incomplete", said)
        self.assertLess(len(said.splitlines()), 15, said)
        self.assertEqual(self.path("latest.dump").read_bytes(), before)
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "all are back")
        self.ok("dyn-dump", "-o", "latest.dump")
        self.assertEqual(sorted(self.path(".").glob("latest.dump?*")), [])

    def test_outputs_stay_what_they_are(self):
        self.path("elsewhere").mkdir()
        for name in ("context", "dump", "plan", "picture", "tree", "hgrm"):
            self.path(name).symlink_to(f"elsewhere/{name}")
        self.ok("dyn-get", "-C", "context", "key:1")
        self.ok("dyn-put", "-C", "context", "key:1", "v")
        self.ok("dyn-dump", "-o", "dump")
        self.ok("dyn-ring", "save", "plan")
        self.ok("dyn-ring", "show", "--svg", "picture")
        self.ok("dyn-merkle-diff", "n1", "--save", "tree")
        self.ok("dyn-bench", "run", "--prefix", "b:", "--keys", "5", "--count", "5", "--hgrm",
                "hgrm")
        for name in ("context", "dump", "plan", "picture", "tree", "hgrm"):
            self.assertTrue(self.path(name).is_symlink(), name)
            self.assertGreater(self.path(f"elsewhere/{name}").stat().st_size, 0, name)
        done = self.shell("mkfifo pipe; dyn-get -C pipe key:1 >value & cat pipe; wait; "
                          "dyn-get -C - key:1 | head -n 1; dyn-dump -o - | head -c 8; test -p pipe")
        context, again, magic = done.stdout.split(b"\n")
        # The last 24 bytes are the node that answered, which varies, and a checksum.
        context, again = (base64.urlsafe_b64decode(text + b"==")[:-24] for text in (context, again))
        self.assertNotEqual(context, b"")
        self.assertEqual((context, magic, done.returncode), (again, b"DYNDUMP1", 0), done)
        self.assertFalse(self.path("-").exists())

    def test_a_context_of_an_earlier_read_does_not_survive_a_failed_one(self):
        self.ok("dyn-get", "-C", "old", "key:1")
        self.exits(5, "dyn-get", "-C", "old", "-s", "127.0.0.1:1", "key:1")
        self.assertFalse(self.path("old").exists())

    def start(self, *words, **more):
        """A tool that an interrupt reaches, even if this test was started with it ignored."""
        return subprocess.Popen(
            words, env=self.environment, cwd=self.scratch, stderr=subprocess.PIPE,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL), **more)

    def test_a_signal_ends_a_tool_as_such_and_leaves_nothing_behind(self):
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            for words, begun in (
                    (("dyn-dump", "--max-rate", "40", "-o", "slow"), "slow.partial"),
                    (("dyn-merge", "siblings", "--with", "touch begun; exec sleep 100 #"), "begun"),
                    (("dyn-get", "siblings", "--resolve", "cmd:touch begun; exec sleep 100 #"), "begun")):
                with self.subTest(words, signal=number):
                    tool = self.start(*words, stdout=subprocess.DEVNULL)
                    self.eventually(self.path(begun).exists, begun)
                    tool.send_signal(number)
                    said = tool.communicate(timeout=60)[1]
                    self.assertEqual(tool.returncode, -number, said)
                    self.assertIn(b"interrupted", said)
                    self.path("begun").unlink(missing_ok=True)
                    self.assertEqual([path.name for path in self.path(".").iterdir()
                                      if path.name.startswith(("slow", "dyn-siblings"))], [])

    def test_a_signal_just_after_a_file_is_created_leaves_nothing_behind(self):
        for words in (("dyn-dump", "-o"), ("dyn-merkle-diff", "n1", "--save")):
            with self.subTest(words):
                # A tool locks its partial file as soon as it has created it.
                name = words[0] + ".early"
                tool = self.start("strace", "-o", os.devnull, "-P", self.path(name + ".partial"),
                                  "-e", "inject=flock:signal=TERM", *words, name)
                said = tool.communicate(timeout=60)[1]
                self.assertEqual(tool.returncode, -signal.SIGTERM, said)
                self.assertEqual(list(self.path(".").glob(name + "*")), [])

    def test_a_signal_waits_until_a_small_file_is_complete(self):
        for words in (("dyn-ring", "show", "--svg", "small-svg"),
                      ("dyn-ring", "report", "--html", "small-html"),
                      ("dyn-get", "key:1", "-C", "small-context"),
                      ("dyn-bench", "run", "--prefix", "b:", "--count", "5", "--hgrm", "small-hgrm")):
            with self.subTest(words):
                name = words[-1]
                tool = self.start("strace", "-o", os.devnull, "-P", self.path(name + ".partial"),
                                  "-e", "inject=flock:signal=TERM", *words, stdout=subprocess.DEVNULL)
                said = tool.communicate(timeout=60)[1]
                self.assertEqual(tool.returncode, -signal.SIGTERM, said)
                self.assertEqual(list(self.path(".").glob(name + "*")), [self.path(name)])

    def test_a_signal_ends_the_wait_for_the_reader_of_a_fifo(self):
        os.mkfifo(self.path("unread"))
        waiting = b"interrupted while waiting for a reader of unread"
        for words, message in ((("dyn-dump", "-o"), waiting), (("dyn-bench", "run", "--hgrm"), waiting),
                               (("dyn-ring", "show", "--svg"), b"")):
            with self.subTest(words):
                tool = self.start(*words, "unread")
                self.addCleanup(tool.kill)
                waits_in = pathlib.Path(f"/proc/{tool.pid}/syscall")
                flags = hex(os.O_WRONLY | os.O_CLOEXEC | os.O_NOCTTY)
                self.eventually(lambda: waits_in.read_text().split()[3:4] == [flags], "the open")
                tool.terminate()
                said = tool.communicate(timeout=60)[1]
                self.assertEqual(tool.returncode, -signal.SIGTERM, said)
                self.assertIn(message, said)

    def test_ctrl_c_ends_the_loop_around_a_tool(self):
        for tool in ("dyn-keys --rate 20", "dyn-stats --watch 100ms",
                     "dyn-bench run --prefix b: --keys 5 --for 1h"):
            with self.subTest(tool):
                pid, terminal = pty.fork()
                if pid == 0:
                    os.chdir(self.scratch)
                    os.execvpe("bash", ["bash", "-c", "for i in 1 2 3; do echo round; "
                                        f"{tool} >here; done; echo after"], self.environment)
                self.eventually(lambda: self.path("here").exists(), "a round")
                begun = time.monotonic()
                said = os.read(terminal, 1000)
                # The tool may not have begun to listen yet: an early one ends it as well.
                os.write(terminal, b"\x03")
                while time.monotonic() < begun + 60:
                    try:
                        said += os.read(terminal, 1000)
                    except OSError:
                        break
                os.waitpid(pid, 0)
                os.close(terminal)
                self.path("here").unlink()
                self.assertEqual((said.count(b"round"), said.count(b"after")), (1, 0), said)

    def test_what_a_killed_dump_has_left_goes_with_the_next(self):
        dump = self.start("dyn-dump", "--max-rate", "40", "-o", "killed")
        self.eventually(self.path("killed.partial").exists, "a part")
        dump.kill()
        dump.communicate()
        self.assertTrue(self.path("killed.partial").exists())
        self.ok("dyn-dump", "-o", "killed", "--partition", "1")
        self.assertEqual([path.name for path in self.path(".").glob("killed*")], ["killed"])

    def test_a_rate_holds_from_the_first_second_on(self):
        count = json.loads(self.ok("dyn-dump", "-o", "all", "--format", "json"))["records"]
        self.ok("dyn-keys", "--prefix", "key:1", "-0")
        for words in (("dyn-dump", "--max-rate", "500", "-o", "paced"),
                      ("dyn-load", "--max-rate", "500", "all"), ("dyn-keys", "--rate", "500")):
            with self.subTest(words):
                begun = time.monotonic()
                self.ok(*words)
                # The last quarter of a second's share is read at once.
                self.assertGreater(time.monotonic() - begun, count / 500 * 0.9 - 0.25)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""dyn-lock on real processes, while they and the nodes are killed, stopped and interrupted.

    usage: lock_test.py BIN [TEST...]
"""
import json
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import unittest

from harness import Tools

# Writes its pid into the file $1, and a line when it gets SIGTERM; so does a program that it runs.
TALKS = """
sh -c 'trap "echo inner >>ends; exit 0" TERM; echo $$ >>"$0"; while :; do sleep 0.1; done' "$0" &
trap "echo outer >>ends; exit 0" TERM
echo $$ >>"$0"
while :; do sleep 0.1; done
"""


class Locks(Tools):
    nodes = 3

    def setUp(self):
        self.path("ends").unlink(missing_ok=True)

    def path(self, name):
        return pathlib.Path(self.scratch, name)

    def start(self, *words, **options):
        process = subprocess.Popen(["dyn-lock", *words], env=self.environment, cwd=self.scratch,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, **options)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def hold(self, name, *options):
        """A process that holds the lock, with a command that has begun."""
        process = self.start(*options, name, "--", "sh", "-c", TALKS, f"{name}.pids")
        self.eventually(lambda: self.path(f"{name}.pids").exists() and
                        len(self.pids(name)) == 2, "the command begins")
        return process

    def pids(self, name):
        return [int(pid) for pid in self.path(f"{name}.pids").read_text().split()]

    def are_gone(self, name):
        return not any(os.path.exists(f"/proc/{pid}") for pid in self.pids(name))

    def holder(self, name):
        return json.loads(self.ok("dyn-lock", name, "--show", "--format", "json"))

    def ends(self, process, code):
        _, error = process.communicate(timeout=60)
        self.assertEqual(process.returncode, code, error)
        return error.decode()

    def test_the_command_runs_as_it_would_without_the_lock(self):
        self.assertEqual(self.ok("dyn-lock", "plain", "--", "cat", stdin="a\0b"), b"a\0b")
        self.exits(7, "dyn-lock", "plain", "--", "sh", "-c", "exit 7")
        self.exits(128 + 9, "dyn-lock", "plain", "--", "sh", "-c", "kill -9 $$")
        self.exits(0, "dyn-lock", "--", "-odd name", "--", "test", "a", "=", "a")
        self.exits(1, "dyn-lock", "plain", "--show")

    def test_the_token_grows(self):
        words = ("dyn-lock", "number", "--", "sh", "-c", 'echo "$DYN_LOCK_TOKEN $DYN_LOCK_NAME"')
        lines = [self.ok(*words).decode().split() for _ in range(5)]
        tokens = [int(token) for token, name in lines if name == "number"]
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertEqual(len(tokens), 5)

    def test_it_says_who_has_the_lock(self):
        process = self.hold("named")
        shown = self.holder("named")
        self.assertEqual((shown["held"], shown["name"], shown["pid"], shown["host"],
                          shown["command"]),
                         (True, "named", process.pid, os.uname().nodename, "sh"))
        self.assertEqual(json.loads(self.ok("dyn-get", ".lock/named"))["id"], shown["id"])
        done = self.tool("dyn-lock", "--wait", "0", "named", "--", "true")
        self.assertEqual(done.returncode, 1)
        for part in (f"pid {process.pid} on {os.uname().nodename}", shown["since"]):
            self.assertIn(part, done.stderr.decode())
            self.assertIn(part, self.ok("dyn-lock", "named", "--show").decode())
        self.exits(9, "dyn-lock", "--wait", "300ms", "-E", "9", "named", "--", "true")
        process.terminate()
        # The shells may say that their sleep was terminated.
        self.assertNotIn("dyn-lock", self.ends(process, 0))
        self.assertTrue(self.are_gone("named"))
        self.exits(1, "dyn-lock", "named", "--show")

    def test_a_waiting_process_gets_it_next(self):
        process = self.hold("next")
        waiting = self.start("next", "--", "cat", "ends")
        with self.assertRaises(subprocess.TimeoutExpired):
            waiting.wait(1)
        process.terminate()
        out, error = waiting.communicate(timeout=60)
        self.assertEqual((waiting.returncode, sorted(out.split())), (0, [b"inner", b"outer"]), error)

    def test_it_is_renewed_while_a_node_is_down(self):
        process = self.hold("renewed", "--ttl", "4s")
        for node in ("n1", "n2", "n3"):
            self.ok("dyn-cluster", "kill", node)
            before = self.holder("renewed")["count"]
            self.eventually(lambda: self.holder("renewed")["count"] > before + 3, "it is renewed")
            self.ok("dyn-cluster", "restart", node)
            self.ok("dyn-ring", "wait")
        self.exits(1, "dyn-lock", "--wait", "5s", "renewed", "--", "true")
        process.terminate()
        self.ends(process, 0)

    def test_without_a_majority_the_command_ends(self):
        process = self.hold("minority", "--ttl", "3s")
        for node in ("n1", "n2"):
            self.ok("dyn-cluster", "kill", node)
        try:
            self.assertIn("lost the lock", self.ends(process, 3))
            self.assertTrue(self.are_gone("minority"))
            self.assertIn(self.tool("dyn-lock", "-n", "minority", "--", "true").returncode, (4, 5))
        finally:
            for node in ("n1", "n2"):
                self.ok("dyn-cluster", "restart", node)
        self.ok("dyn-ring", "wait")
        self.ok("dyn-lock", "minority", "--", "true")

    def test_nobody_gets_it_before_the_command_of_a_lost_holder_has_ended(self):
        """The holder is killed, or stopped as by Ctrl-Z."""
        for number, stop in enumerate((signal.SIGKILL, signal.SIGSTOP)):
            name = f"lost{number}"
            with self.subTest(stop):
                process = self.hold(name, "--ttl", "3s")
                pids = " ".join(map(str, self.pids(name)))
                process.send_signal(stop)
                self.ok("dyn-lock", name, "--", "sh", "-c",
                        f"for pid in {pids}; do ! test -e /proc/$pid || exit 1; done")
                process.send_signal(signal.SIGCONT)
                self.ends(process, 3 if stop == signal.SIGSTOP else -9)

    def test_it_can_be_taken_away(self):
        process = self.hold("broken", "--ttl", "8s")
        self.assertIn(f"pid {process.pid} ", self.ok("dyn-lock", "broken", "--break").decode())
        self.assertIn("taken away", self.ends(process, 3))
        self.assertTrue(self.are_gone("broken"))
        self.exits(1, "dyn-lock", "broken", "--break")

    def test_it_can_be_locked_by_hand(self):
        self.ok("dyn-put", ".lock/hand", "maintenance")
        self.assertIn("another process", self.ok("dyn-lock", "hand", "--show").decode())
        self.exits(1, "dyn-lock", "--wait", "0", "hand", "--", "true")
        self.ok("dyn-lock", "hand", "--break")
        self.ok("dyn-lock", "--wait", "0", "hand", "--", "true")

    def test_many_processes_have_it_one_after_another(self):
        """Also while holders and nodes are killed. Each writes when it begins and ends."""
        script = 'echo "$DYN_LOCK_TOKEN" >>log; sleep 0.05; echo "$DYN_LOCK_TOKEN" >>log'
        words = ("--ttl", "8s", "race", "--", "sh", "-c", script)
        for node in ("n1", "n2", "n3"):
            processes = [self.start(*words) for _ in range(12)]
            self.eventually(lambda: self.path("log").exists(), "one of them begins")
            processes[0].kill()
            self.ok("dyn-cluster", "kill", node)
            for process in processes[1:]:
                self.ends(process, 0)
            self.ok("dyn-cluster", "restart", node)
            self.ok("dyn-ring", "wait")
        tokens = list(map(int, self.path("log").read_text().split()))
        self.assertEqual(tokens, sorted(tokens))
        ends = [token for token in tokens if tokens.count(token) == 2]
        self.assertGreaterEqual(len(set(ends)), 33)
        self.assertLessEqual(len(set(tokens)), 36)
        self.assertEqual(max(map(tokens.count, tokens)), 2)

    def test_signals_reach_the_command(self):
        words = ("signals", "--", "sh", "-c",
                 "trap 'echo hup' HUP; echo on; for i in $(seq 300); do sleep 0.1; done")
        process = self.start(*words)
        self.assertEqual(process.stdout.readline(), b"on\n")
        process.send_signal(signal.SIGHUP)
        self.assertEqual(process.stdout.readline(), b"hup\n")
        process.terminate()
        self.ends(process, 128 + signal.SIGTERM)
        self.exits(1, "dyn-lock", "signals", "--show")

    def test_a_stopped_process_of_a_cron_job_gets_no_signal(self):
        script = """
            sleep 600 >&- 2>&- &
            trap 'kill -9 $!' EXIT
            kill -STOP $!
            until ps -o stat= $! | grep -q T; do :; done
            dyn-lock cron -- sh -c 'while [ $(ps -o pgid= $PPID) = $(ps -o pgid= $$) ]; do :; done' &&
            ps -o stat= $! | grep -q T"""
        self.ok("setsid", "--wait", "sh", "-c", script)

    def test_one_that_waits_ends_at_once(self):
        holder = self.hold("patient")
        process = self.start("patient", "--", "true")
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(1)
        process.send_signal(signal.SIGINT)
        self.assertEqual(self.ends(process, -signal.SIGINT), "")
        holder.terminate()
        self.ends(holder, 0)

    def terminal(self, *words):
        """Starts a program in a terminal of its own; returns its pid and the terminal."""
        pid, terminal = pty.fork()
        if pid == 0:
            os.chdir(self.scratch)
            signal.signal(signal.SIGINT, signal.SIG_DFL)  # a script's background job ignores it
            os.execvpe(words[0], words, self.environment)
        self.addCleanup(os.close, terminal)
        return pid, terminal

    def expect(self, terminal, pattern):
        text = b""
        while not re.search(pattern, text):
            self.assertTrue(select.select([terminal], [], [], 60)[0], f"no {pattern} in {text}")
            text += os.read(terminal, 4096)
        return text

    def foreground(self, terminal):
        """Name of the program that has the terminal."""
        return pathlib.Path(f"/proc/{os.tcgetpgrp(terminal)}/comm").read_text()

    def test_a_terminal_belongs_to_the_command(self):
        pid, terminal = self.terminal("dyn-lock", "terminal", "--", "sh", "-c",
                                      'read line; echo "read $line"; sleep 60')
        os.write(terminal, b"words\n")
        self.expect(terminal, rb"read words")
        os.write(terminal, b"\x03")  # Ctrl-C
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGINT)
        self.exits(1, "dyn-lock", "terminal", "--show")

    def test_a_shell_with_jobs_can_be_the_command(self):
        pid, terminal = self.terminal("bash", "--norc", "-i")
        os.write(terminal, b"PS1=outer:; dyn-lock shell -- env PS1=inner: bash --norc -i\n")
        text = self.expect(terminal, rb"\ninner:|inner:$")
        for command, key in ((b"sleep 60\n", b"\x1a"), (b"fg\n", b"\x03")):  # Ctrl-Z, Ctrl-C
            os.write(terminal, command)
            self.eventually(lambda: self.foreground(terminal) == "sleep\n", "sleep runs")
            os.write(terminal, key)
            text += self.expect(terminal, rb"\^[ZC](.|\n)*inner:$")
        os.write(terminal, b"exit 5\n")
        text += self.expect(terminal, rb"outer:$")
        os.write(terminal, b"echo code $?; exit 0\n")
        text += self.expect(terminal, rb"code \d+")
        self.assertIn(b"code 5", text)
        self.assertNotIn(b"terminal process group", text)
        os.waitpid(pid, 0)

    def test_bad_input_is_refused_at_once(self):
        for words in (["name"], ["", "--", "true"], ["name", "true"], ["name", "--show", "--", "a"],
                      ["--ttl", "10ms", "name", "--", "true"], ["--wait", "x", "name", "--", "true"],
                      ["--wait", "0", "--show", "name"]):
            self.exits(2, "dyn-lock", *words)
        holder = self.hold("bad")
        self.exits(127, "dyn-lock", "bad", "--", "no-such-program")
        holder.terminate()
        self.ends(holder, 0)

    def test_a_script_takes_two_locks_as_the_page_shows(self):
        page = (pathlib.Path(__file__).resolve().parents[2] / "man/dyn-lock.1").read_text()
        idiom = re.search(r"^case .*?^esac\n", page, re.S | re.M)[0]
        self.path("two").write_text(f"#!/bin/sh\n{idiom}{idiom.replace('backup', 'up')}echo $DYN_LOCKS")
        self.path("two").chmod(0o755)
        self.assertRegex(self.ok("./two"), rb"^backup=\d+ up=\d+\n$")
        self.exits(6, *"dyn-lock -x a -- dyn-lock b -- dyn-lock a -- true".split())
        self.ok("env", "DYN_LOCKS= a=1 b=1 ", "dyn-lock", "a", "--", "true")

    def test_ctrl_c_reaches_a_process_group_of_its_own(self):
        sleeps = "timeout 600 sh -c 'echo runs; exec sleep 600'"
        for line in (f"exec {sleeps}", f"{sleeps}; true"):
            process, terminal = pty.fork()
            if process == 0:
                signal.signal(signal.SIGINT, signal.SIG_DFL)
                os.execvpe("dyn-lock", ["dyn-lock", "group", "--", "bash", "-c", line], self.environment)
            self.addCleanup(os.close, terminal)
            self.assertIn(b"runs", os.read(terminal, 100))
            os.write(terminal, b"\x03")
            self.eventually(lambda: os.waitpid(process, os.WNOHANG)[0], "dyn-lock has ended")
            self.exits(1, "dyn-lock", "group", "--show")


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Where features meet each other, a shell, or a process that is killed. Real daemons.

    usage: crossings_test.py BIN [TEST...]
"""
import contextlib
import json
import os
import pathlib
import pty
import resource
import shutil
import signal
import socket
import subprocess
import threading
import time
import unittest

from harness import Tools

ADD_ONE = ("awk", "{n=$1} END {print n+1}")
# A script with a trap, and a program of it that outlasts SIGTERM.
STUBBORN = """trap 'echo script >>terms' TERM
sh -c 'trap "echo program >>terms" TERM; echo $$ >>pids; while :; do sleep 0.1; done'
"""


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2][1] != "Z"
    except OSError:
        return False


class Crossing(Tools):
    nodes = 1
    daemon_options = ("--partitions", "8", "--durability", "os")

    def path(self, name):
        return pathlib.Path(self.scratch, name)

    def start(self, *words, **options):
        process = subprocess.Popen(words, env=self.environment, cwd=self.scratch, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def refused(self, code, *words, stdin=b""):
        done = self.tool(*words, stdin=stdin)
        self.assertEqual(done.returncode, code, done.stderr)
        return (done.stdout + done.stderr).decode()


class Commands(Crossing):
    def start_stubborn(self, *words):
        """Returns the tool's process, and the pid of the script's program."""
        for name in ("pids", "terms"):
            self.path(name).unlink(missing_ok=True)
        process = self.start(*words, "sh", "-c", STUBBORN)
        self.eventually(lambda: self.path("pids").exists() and self.path("pids").read_text(), "it runs")
        return process, int(self.path("pids").read_text())

    def test_no_program_outlives_its_tool_and_each_gets_sigterm_first(self):
        self.ok("dyn-put", "k", "v")
        for words in (("dyn-lock", "--ttl", "4s", "killed", "--"), ("dyn-update", "k", "--"),
                      ("dyn-watch", "--current", "k", "--")):
            for how in (signal.SIGKILL, signal.SIGTERM)[:1 if words[0] == "dyn-lock" else 2]:
                process, program = self.start_stubborn(*words)
                process.send_signal(how)
                self.eventually(lambda: not is_running(program), f"{words[0]}: the program ends")
                self.assertIn("program", self.path("terms").read_text())
        self.assertEqual(self.ok("dyn-get", "k"), b"v")

    def test_the_lock_outlasts_the_programs_of_a_killed_guard(self):
        process, program = self.start_stubborn("dyn-lock", "guarded", "--")
        children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()
        os.kill(int(children), signal.SIGKILL)
        self.ok("dyn-lock", "guarded", "-c", f"! kill -0 {program}")
        self.assertIn("program", self.path("terms").read_text())
        self.assertEqual(process.wait(), 137)

    def test_the_cron_line_runs_again_after_its_holder_was_killed(self):
        process, _ = self.start_stubborn("dyn-lock", "--ttl", "5s", "report", "--")
        process.kill()
        self.eventually(lambda: self.ok("dyn-lock", "-n", "-E", "0", "report", "-c", "echo ran"), "it runs")

    def test_a_script_that_locks_itself_runs_again_after_a_kill(self):
        script = self.path("backup")
        script.write_text('#!/bin/sh\ntest "${DYN_LOCK_NAME-}" = backup ||\n'
                          '    exec dyn-lock --ttl 5s backup -- "$0" "$@"\n"$@"\n')
        script.chmod(0o755)
        process, program = self.start_stubborn(script)
        process.kill()
        self.eventually(lambda: self.tool(script, "sh", "-c", f"cat /proc/{program}/cmdline; :").returncode == 0, "it runs")
        self.assertFalse(is_running(program))

    def test_ignored_signals_are_inherited_and_hide_no_exit_status(self):
        ignoring = ("env", "--ignore-signal=CHLD,PIPE,INT")
        mask = ("grep", "SigIgn", "/proc/self/status")
        expected = self.ok("env", "--ignore-signal=PIPE,INT", *mask)
        self.assertEqual(self.ok(*ignoring, "dyn-lock", "job", "--", *mask), expected)
        self.assertEqual(self.ok(*ignoring, "dyn-update", "--print", "mask", "--", *mask), expected)
        self.exits(42, *ignoring, "dyn-lock", "job", "-c", "exit 42")

    def test_a_terminal_that_closes_ends_the_command(self):
        process, terminal = pty.fork()
        if process == 0:
            signal.signal(signal.SIGHUP, signal.SIG_DFL)
            os.execvpe("dyn-lock", ["dyn-lock", "tty", "-c", "echo runs; exec sleep 600"], self.environment)
        os.read(terminal, 100)
        os.close(terminal)
        self.eventually(lambda: os.waitpid(process, os.WNOHANG)[0], "dyn-lock ends")
        self.exits(1, "dyn-lock", "tty", "--show")

    def test_programs_that_cannot_run(self):
        self.path("plain").write_text("true\n")
        self.assertIn("not executable", self.refused(126, "dyn-lock", "job", "--", "./plain"))
        self.assertIn("directory", self.refused(126, "dyn-lock", "job", "--", self.scratch))
        self.assertIn("no such program", self.refused(127, "dyn-lock", "job", "--", "./none"))
        self.assertIn("not executable", self.refused(2, "dyn-update", "k", "--", "./plain"))

    def test_a_watch_for_one_change_does_not_succeed_by_a_signal(self):
        watcher = self.start("dyn-watch", "--once", "--resume", "place", "approved")
        self.eventually(self.path("place").exists, "it watches")
        watcher.terminate()
        self.assertEqual(watcher.wait(), -signal.SIGTERM)

    def test_what_waits_also_waits_for_the_cluster(self):
        self.ok("dyn-put", "--", "-1", "v")
        self.ok("dyn-cluster", "stop")
        waiting = [self.start("dyn-watch", "--current", "--once", "--", "-1", "--", "cat"),
                   self.start("dyn-lock", "-w", "5m", "later", "--", "printf", "v")]
        for process in waiting:
            self.assertIn(b"waiting", process.stderr.readline())
        self.ok("dyn-cluster", "start", "--nodes", "1", "--wait", "60s")
        for process in waiting:
            self.assertEqual((process.stdout.read(), process.wait()), (b"v", 0))


class Values(Crossing):
    nodes = 3

    def at_once(self, count, *words):
        for process in [self.start(*words) for _ in range(count)]:
            self.assertEqual(process.wait(), 0, process.stderr.read())

    def test_updates_and_additions_of_a_consistent_key_all_count(self):
        self.at_once(8, "dyn-update", ".lock/serial", "--", *ADD_ONE)
        self.assertEqual(self.ok("dyn-get", ".lock/serial"), b"8\n")
        self.at_once(8, "sh", "-c", "yes .lock/sum | head -n 50 | dyn-incr -q --batch - --in-flight 1")
        self.assertEqual(self.ok("dyn-get", ".lock/sum"), b"400")

    def test_an_update_shows_readers_nothing_but_its_value(self):
        token = self.ok("dyn-watch", "--print-token").strip()
        listed = self.ok("dyn-keys")
        # Its second run is under the lock.
        self.ok("dyn-update", "shown", "--", "sh", "-c", "grep -q . || dyn-put shown old; dyn-keys >keys; echo new")
        self.assertEqual(set(self.path("keys").read_bytes().split()), {*listed.split(), b"shown"})
        self.ok("dyn-put", "end", "1")
        lines = self.ok("dyn-watch", "--prefix", "", "--since", token, "--count", "2", "--format", "tsv")
        self.assertEqual(sorted(line.split(b"\t")[:2] for line in lines.splitlines() if b"\t" in line),
                         [[b"value", b"end"], [b"value", b"shown"]])

    def test_an_expiry_wakes_whoever_waits(self):
        self.ok("dyn-put", "alive:a", "up")
        self.ok("dyn-get", "-C", "seen", "alive:a")
        self.ok("dyn-update", "--ttl", "1h", "alive:a")
        self.assertIn(int(self.ok("dyn-get", "--ttl", "alive:a")), range(3000, 3601))
        self.ok("dyn-update", "--persist", "alive:a")
        self.assertEqual(self.ok("dyn-get", "--ttl", "alive:a"), b"-1\n")
        self.ok("dyn-watch", "--print-token")
        self.ok("dyn-put", "-w", "3", "--ttl", "5s", "alive:a", "up")
        token = self.ok("dyn-watch", "--print-token").strip()
        if self.tool("dyn-get", "-C", "seen", "alive:a").returncode != 0:
            self.skipTest("the value has expired already")
        self.assertEqual(self.ok("dyn-watch", "--once", "--since", token, "--prefix", "alive:"), b"deleted   alive:a\n")
        self.assertIn(self.tool("dyn-get", "-C", "seen", "--wait-until", "changed", "alive:a").returncode, (0, 1))

    def test_an_export_keeps_counters_and_is_imported_over_later_values(self):
        self.ok("dyn-put", "conf/mode", "good")
        self.ok("dyn-incr", "-w", "3", "--set", "40", "conf/visits")
        export = self.ok("dyn-get", "--prefix", "conf/")
        self.ok("dyn-incr", "-w", "3", "conf/visits", "5")
        self.assertIn("--overwrite", self.refused(7, "dyn-put", "--batch", "-", stdin=export))
        self.ok("dyn-put", "conf/mode", "mistake")
        self.ok("dyn-put", "-w", "3", "--overwrite", "--batch", "-", stdin=export)
        self.assertEqual(self.ok("dyn-get", "conf/mode"), b"good")
        self.assertEqual(self.ok("dyn-incr", "conf/visits", "2"), b"42\n")

    def test_a_dump_of_consistent_keys_loads_after_other_keys_were_deleted(self):
        keys = [f".lock/dumped{number}" for number in range(8)]
        for key in keys:
            self.ok("dyn-put", key, "v")
        self.eventually(lambda: self.tool("dyn-repair", "run").returncode == 0, "equal copies")
        self.ok("dyn-dump", "--prefix", ".lock/dumped", "-o", "backup")
        self.ok("dyn-del", keys[0])
        self.ok("dyn-load", "backup")
        self.eventually(lambda: self.tool("dyn-load", "--dry-run", "backup").returncode == 0, "nothing to load")
        self.exits(1, "dyn-get", keys[0])
        self.addCleanup(self.tool, "dyn-cluster", "--dir", "other", "clean")
        port = self.base + 10 * self.nodes
        self.ok("dyn-cluster", "--dir", "other", "start", "--nodes", "1", "--base-port", str(port), "--", "--partitions", "1")
        other = ("--seed", f"127.0.0.1:{port}")
        self.ok("dyn-lock", *other, "job", "--", "true")
        self.ok("dyn-load", *other, "backup")
        self.assertEqual(self.ok("dyn-get", *other, *keys), b"v" * 8)


class Inputs(Crossing):
    def test_amounts_are_added_or_refused(self):
        self.ok("dyn-incr", "-0", "--batch", "-", stdin="sold\t40\0sold\0")
        self.ok("dyn-incr", "--batch", "-", stdin='{"key":"sold","value":"100"}\n{"key":"sold","value":-1}\n')
        self.exits(7, "dyn-incr", "--batch", "-", stdin='{"key":"sold","amount":7}\n')
        self.exits(7, "dyn-incr", "--batch", "-", stdin='{"key":"sold","value":3\n')
        self.exits(7, "dyn-incr", "-0", "--batch", "-", stdin='{"key":"sold","value":3}\0')
        self.assertEqual(self.ok("dyn-get", "sold"), b"140")
        for indent in (None, 2):
            self.ok("dyn-incr", "--batch", "-", stdin=json.dumps([{"key": "sold", "value": 5}], indent=indent))
        self.assertEqual(self.ok("dyn-get", "sold"), b"150")
        self.ok("dyn-incr", "--batch", "-", stdin='{"key":"calls","ttl":"1h"}\n')
        self.assertGreater(int(self.ok("dyn-get", "--ttl", "calls")), 3000)

    def test_siblings_have_no_one_ttl(self):
        self.ok("dyn-put", "twins", "a")
        self.ok("dyn-put", "--blind", "--ttl", "1h", "twins", "b")
        self.exits(3, "dyn-get", "--ttl", "twins")

    def test_a_wrong_setting_names_the_profile(self):
        self.path("wrong").write_text("DYN_TIMEOUT=abc\n")
        self.assertIn("DYN_TIMEOUT in the profile", self.refused(2, "dyn-get", "--profile", "./wrong", "k"))

    def test_no_item_is_dropped_without_a_word(self):
        self.assertIn("NUL", self.refused(7, "dyn-put", "--batch", "-", stdin='{"key":"a","value":"1"}\0{"key":"b","value":"2"}\n'))
        self.ok("dyn-put", "key", "value")
        sheet = self.ok("dyn-get", "--format", "csv", "key")
        self.ok("dyn-del", "key")
        self.ok("dyn-put", "--format", "csv", "--batch", "-", stdin=sheet)
        self.assertEqual(self.ok("dyn-get", "key"), b"value")
        self.assertIn("repeat the titles", self.refused(0, "dyn-put", "--format", "csv", "--batch", "-", stdin="key,value\nkey,value\n"))

    def test_limits_apply_before_memory_is_taken(self):
        self.path("site").mkdir()
        for number in range(24):
            with open(self.path(f"site/film{number}"), "wb") as film:
                film.truncate(60 << 20)
        self.path("cells").write_text("key,value\n" + "," * (15 << 20) + "\n")
        self.path("nested").write_text('{"key":"k","value":' + "[" * (7 << 20) + "]" * (7 << 20) + "}\n")
        for words in (("dyn-load", "--from-dir", "site"), ("dyn-put", "--format", "csv", "--batch", "@cells"),
                      ("dyn-put", "--batch", "@nested")):
            process = subprocess.Popen(words, env=self.environment, cwd=self.scratch,
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            self.assertIn(process.returncode, (2, 7), words)
            own = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
            self.assertLess(usage.ru_maxrss, own + (300 << 10), words)

    def test_an_unset_variable_is_refused(self):
        for words in (("dyn-get", "--seed", "", "k"), ("dyn-get", "--prefix", "k", "--to-dir", ""),
                      ("dyn-put", "--cluster", "", "k", "v"), ("dyn-watch", "--resume", "", "k"),
                      ("dyn-dump", "-o", ""), ("dyn-cluster", "--dir", "", "clean"), ("dyn-get", "--profile", "", "k")):
            self.assertIn("is empty", self.refused(2, *words))

    def test_units_are_those_of_the_daemon(self):
        for text, seconds in (("1h30m", 5400), ("1w", 604800), (".5h", 1800), ("90", 90)):
            self.ok("dyn-put", "--ttl", text, "timed", "v")
            self.assertIn(int(self.ok("dyn-get", "--ttl", "timed")), range(seconds - 60, seconds + 1))
        self.ok("dyn-repair", "throttle", "4MB")

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a file away")
    def test_a_replaced_file_keeps_its_owner(self):
        self.path("etc").mkdir()
        self.path("etc/app").write_text("old")
        os.chown(self.path("etc/app"), 65534, 65534)
        self.ok("dyn-put", "etc/app", "new")
        self.ok("dyn-get", "--prefix", "etc/", "--to-dir", "etc")
        self.assertEqual((self.path("etc/app").read_text(), self.path("etc/app").stat().st_uid), ("new", 65534))

    def test_each_line_of_a_profile_counts(self):
        self.ok("dyn-put", "k", "v")
        for text, code in ((b"DYN_CLUSTER=dynamo  # the live one\n", 0), (b"DYN_CLUSTER='dynamo' # ours\n", 0),
                           (b"DYN_CLUSTER=dynamo\nDYN_CLUSTER=other\n", 6), (b"# ours\rDYN_CLUSTER=other\r", 6),
                           ("DYN_CLUSTER=other\r\n".encode("utf-16"), 6), (b"DYN_CLUSTER='dynamo\n", 2)):
            self.path("lines").write_bytes(text)
            self.exits(code, "env", "DYN_PROFILE=lines", "dyn-get", "k")
        self.exits(2, "env", "DYN_PROFILE=.", "dyn-get", "k")

    def test_a_profile_stays_with_its_tool(self):
        self.path("dynamo").mkdir(exist_ok=True)
        self.path("dynamo/live.profile").write_text(f"DYN_SEEDS={self.environment['DYN_SEEDS']}\n")
        self.ok("env", "DYN_SEEDS=127.0.0.1:1", "dyn-put", "--profile", "live", "k", "v")
        self.assertIn("test.profile", self.refused(2, "dyn-get", "--profile", "test", "k"))
        for words in (("dyn-lock", "job"), ("dyn-watch", "--current", "--once", "k")):
            variables = self.ok("env", "-u", "DYN_SEEDS", "DYN_PROFILE=dynamo/live.profile", *words, "--", "env")
            self.assertNotIn(b"DYN_SEEDS", variables)

    def test_a_tool_that_is_given_a_copy_of_a_node_leaves_the_original_alone(self):
        self.ok("dyn-put", "order:1", "real")
        self.ok("dyn-cluster", "stop")
        shutil.copytree(next(pathlib.Path(self.directory, "n1").rglob("shard-000")).parent, self.path("copy"))
        self.ok("dyn-cluster", "start", "--nodes", "1", "--wait", "60s")
        address = f"127.0.0.1:{self.base + 20}"
        copy = self.start("dynamod", "--name", "n1", "--data-dir", "copy", "--listen", address, "--cache-size", "16MiB")
        self.assertTrue(any(b"is a copy" in line for line in copy.stderr))
        self.assertIn("is a copy", self.refused(5, "dyn-del", "--seed", address, "--prefix", "order:", "--yes"))
        self.assertEqual(self.ok("dyn-get", "order:1"), b"real")


class Memory(Crossing):
    daemon_options = ("--partitions", "8", "--durability", "os", "--cache-size", "16MiB")

    def resident_after(self, size_of):
        lines = "".join(f"k{key}\t{'x' * size_of(turn)}\n" for turn in range(1000) for key in range(3))
        self.ok("dyn-put", "--overwrite", "--format", "tsv", "--batch", "-", stdin=lines)
        return self.resident()

    def resident(self):
        stats = self.ok("dyn-stats", "--format", "tsv", "process.resident_bytes")
        return int(stats.split()[-1]) >> 20

    def test_values_of_many_sizes_take_no_more_than_those_of_one(self):
        before = self.resident_after(lambda turn: 40_000)
        self.resident_after(lambda turn: 50_000 - 20 * turn)
        self.eventually(lambda: self.resident() < before + 20, "the allocator has given back what is free")


class SlowLinks(Crossing):
    def test_a_value_is_read_that_takes_longer_than_any_heartbeat(self):
        value = os.urandom(240_000)
        self.ok("dyn-put", "large", stdin=value)

        def carry(source, sink):
            with contextlib.suppress(OSError):
                while piece := source.recv(2000):
                    sink.sendall(piece)
                    time.sleep(len(piece) / 20_000)  # the link's speed
        with socket.create_server(("127.0.0.1", 0)) as server:
            get = self.start("dyn-get", "--seed", f"127.0.0.1:{server.getsockname()[1]}", "--timeout", "2m", "large")
            with server.accept()[0] as near, socket.create_connection(("127.0.0.1", self.base)) as far:
                server.close()  # a second connection is refused
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=carry, args=ends, daemon=True).start()
                self.assertTrue(get.stdout.read() == value)


if __name__ == "__main__":
    unittest.main(verbosity=2)

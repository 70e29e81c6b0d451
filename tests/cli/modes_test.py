#!/usr/bin/env python3
"""Every option of every tool in every mode, and every --dry-run.

golden/modes.txt has a command line for each mode, and what becomes of each option there. A new
option fails this test until someone has decided where it counts. DYN_GOLDEN_WRITE=1 rewrites the file.

    usage: modes_test.py BIN [TEST...]
"""
import functools
import json
import os
import pathlib
import re
import unittest

from harness import BIN, Programs, Tools

GOLDEN = pathlib.Path(__file__).parent / "golden/modes.txt"
MODES = re.findall(r"^\$ (.*)", GOLDEN.read_text(), re.M)
# A tool reads its key, and dyn-cluster its directory, after the options. So none of them runs.
STOPPED = Programs(BIN, "/", DYN_KEY="/dev/null/stop", DYN_DAEMON_KEYS="none", DYN_CLUSTER_DIR="/dev/null/stop")
SAMPLES = {"--theta": "0.5", "--at": "2026-01-01", "--expire-at": "2126-01-01",
           "--slo": "p99<1s", "--pause-if": "p99>1s", "--window": "01:00-02:00",
           "--dir": "/dev/null/stop", "--rate": "10000", "--key-encoding": "hex"}
# A second value would be refused.
SINGLE = ("--batch", "--since", "--from-dir", "--with-cluster")
EVERYWHERE = ("--help", "--version", "--quiet", "--profile")


@functools.cache
def help_of(command):
    return STOPPED.ok(*command.split(), "--help").decode()


def subcommands(tool):
    listed = re.search(r"^(?:Commands|Tools).*:\n((?:.+\n)+)", help_of(tool), re.M)
    return re.findall(r"^  (\S+)", listed[1], re.M) if listed else []


def commands():
    tools = [f"dyn-{name}" for name in subcommands("dyn")]
    return {f"{tool} {name}".strip() for tool in tools for name in subcommands(tool) or [""]}


def command_of(line):
    return " ".join(line.split()[:2 if subcommands(line.split()[0]) else 1])


@functools.cache
def options_of(command):
    """The words of each option, by its name."""
    found = {}
    for name, value in re.findall(r"^  (?:-\w, | {4})?(--?\w[\w-]*)( \S)?", help_of(command), re.M):
        if name in EVERYWHERE:
            continue
        offered = STOPPED.ok("env", "DYN_COMPLETE=1", "DYN_SEEDS=:", *command.split(), name, "").decode().split()
        if name == "--format":
            found |= {f"--format={one}": [name, one] for one in offered if one not in ("human", "ndjson")}
        else:
            found[name] = [name, SAMPLES.get(name, (offered or ["2"])[-1])] if value else [name]
    return found


class Modes(unittest.TestCase):
    maxDiff = None

    def outcome(self, line, words):
        before, dashes, after = line.partition(" -- ")
        said = STOPPED.run(*before.split(), *words, *(dashes + after).split()).stderr.decode()
        if re.search(r"goes with|does not go with|excludes", said):
            return "refused"
        self.assertTrue("/dev/null/stop" in said or (line.startswith("dyn-cluster") and not said), (line, words, said))
        return "warned" if "has no effect" in said else "counts"

    def test_every_option_in_every_mode(self):
        self.assertEqual(set(map(command_of, MODES)), commands())
        text, counted = "", set()
        for line in MODES:
            self.assertEqual(self.outcome(line, []), "counts", line)
            outcomes = {name: self.outcome(line, [] if name in SINGLE and name in line.split() else words)
                        for name, words in options_of(command_of(line)).items()}
            counted |= {(line.split()[0], name) for name in outcomes if outcomes[name] == "counts"}
            text += f"$ {line}\n" + "".join(
                f"  {kind}: {' '.join(name for name in outcomes if outcomes[name] == kind)}\n"
                for kind in ("counts", "warned", "refused") if kind in outcomes.values())
        if os.environ.get("DYN_GOLDEN_WRITE"):
            GOLDEN.write_text(text)
        self.assertEqual({(one.split()[0], name) for one in commands() for name in options_of(one)}, counted)
        self.assertEqual(text, GOLDEN.read_text())


class DryRuns(Tools):
    # Nothing changes by itself.
    daemon_options = ("--partitions", "4", "--purge-interval", "1h", "--exchange-interval", "1h")
    LINES = ("dyn-del --prefix k", "dyn-del --batch @list", "dyn-del --batch @list --key-column 1",
             "dyn-load other.dump", "dyn-load dumps", "dyn-load dumps --restore deleted", "dyn-load dumps --restore all",
             "dyn-load dumps --to-prefix new/", "dyn-load dumps --restore all --keys-from @list",
             "dyn-load --from-dir files", "dyn-load --from-dir files --prefix k/ --delete", "dyn-copy --move k1 new",
             "dyn-copy --prefix --move k new/", "dyn-repair gc")
    REPAIRS = ("--scope all", "--scope node=n3", "--scope range=0..3", "--scope prefix=late", "--scope key=late",
               "--keys-from @late")

    def state(self):
        """Each node's own records, by requests that repair nothing."""
        trees = [self.tool("dyn-merkle-diff", f"@{node}.tree", node).returncode for node in ("n1", "n2", "n3")]
        ring = json.loads(self.ok("dyn-ring", "status", "--format", "json"))
        fences = re.findall(r"purge.fence\t\d+", self.ok("dyn-stats", "--all", "--format", "tsv").decode())
        return trees, ring["ring"], ring["staged"], fences

    def changes_nothing(self, lines):
        for node in ("n1", "n2", "n3"):
            self.ok("dyn-merkle-diff", node, "--save", f"{node}.tree")
        before = self.state()
        self.assertEqual(before[0], [0, 0, 0])
        for line in lines:
            done = self.tool(*line.split(), "--dry-run")
            self.assertIn(done.returncode, (0, 1), done)
            self.assertTrue(done.stdout, f"{line} has nothing to do")
            self.assertEqual(self.state(), before, line)
        return before

    def test_the_cluster_is_unchanged(self):
        repairs = [f"dyn-repair run {scope}" for scope in self.REPAIRS]
        apply = f"dyn-ring apply --remove-others 127.0.0.1:{self.base} 127.0.0.1:{self.base + 10}"
        heal = "dyn-ring heal"  # needs a dead node and more than N others, so heal_test.py has its dry run
        self.assertEqual({command_of(line) for line in (*self.LINES, *repairs, apply, heal)},
                         {command for command in commands() if re.search(r"^ +--dry-run", help_of(command), re.M)})
        self.addCleanup(self.tool, "dyn-cluster", "--dir", "other", "clean")
        self.ok("bash", "-ec", f"""
            dyn-cluster --dir other start --nodes 1 --base-port {self.base + 30} -- --partitions 4
            (eval "$(dyn-cluster --dir other env)"; dyn-ring prefix t/ --ttl 1h; dyn-ring commit
             dyn-put k1 a; dyn-put k2 a; dyn-incr k3; dyn-put t/1 a; dyn-dump -o other.dump; dyn-dump --into dumps)
            dyn-put -w 3 k1 b; dyn-put -w 3 k2 b; dyn-del -w 3 k2; dyn-put -w 3 k/gone b
            mkdir files; echo k1 >list; echo late >late; cp list files""")
        self.changes_nothing((*self.LINES, apply))
        self.ok("bash", "-ec", """dyn-cluster stop; cp -a cluster/n3 old; dyn-cluster start; dyn-put -w 3 late v
            dyn-cluster stop; rm -r cluster/n3; mv old cluster/n3; dyn-cluster start""")
        before = self.changes_nothing(repairs)
        self.ok("dyn-repair", "run")
        self.assertNotEqual(self.state(), before)


if __name__ == "__main__":
    unittest.main()

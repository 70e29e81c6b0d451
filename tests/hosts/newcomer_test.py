#!/usr/bin/python3 -B
"""Five clean Debian hosts, packages, and the guides: what they say is typed word for word.

    usage: newcomer_test.py PACKAGES [TEST...]

PACKAGES is a folder with the packages. Exits 77 where no hosts can be made.
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "cluster"), str(HERE.parent / "packages"), str(HERE.parent)]

import cleanup  # noqa: E402
from debs import newer  # noqa: E402
from debian import ENVIRONMENT, MEMORY, Host, Operator, lacks, make_root, take_memory  # noqa: E402
from page import commands, lines  # noqa: E402
from private import MARK, become_private, is_private  # noqa: E402
from support import eventually  # noqa: E402

[SET_UP, JOIN], [KEYS, *_] = commands("Set up several hosts"), commands("Make key pairs")


class Newcomer(unittest.TestCase):
    """The tests go on with the cluster as the one before has left it, and clients write all the time."""
    packages: list[pathlib.Path]

    @classmethod
    def setUpClass(cls):
        cls.operator = Operator()
        cls.hosts = {number: Host(number) for number in range(1, 6)}
        for host in cls.hosts.values():
            eventually(host.is_up, f"{host.name} is up")

    def setUp(self):
        self.writer = None

    def type(self, script):
        return self.operator.type(script)

    def begin_writing(self):
        with open(MEMORY / "bench", "wb") as out:
            self.writer = subprocess.Popen(
                self.operator.words("exec dyn-bench run --load --keys 200 --rate 50 --for 24h --verify "
                                    "--put-mode context --format json"),
                env=ENVIRONMENT, stdout=out, stderr=subprocess.DEVNULL)
        self.addCleanup(self.writer.kill)

    def end_writing(self):
        """Every write that was acknowledged can be read."""
        self.type("until dyn-ring check; do sleep 1; done")
        self.writer.send_signal(signal.SIGINT)
        self.writer.wait(300)
        report = json.loads((MEMORY / "bench").read_text().splitlines()[-1])
        self.assertGreater(report["ops"], 0, report)
        self.assertEqual(report["verify"]["lost"], 0, report)

    def follow(self, title):
        for command in lines(title):
            self.type(command)

    def test_1_from_packages_to_a_cluster_with_keys(self):
        for package in self.packages:
            shutil.copy(package, self.operator.root / "root")
        self.type("apt install -y ./dynamo-tools_*.deb")
        for block in (KEYS, SET_UP, JOIN):
            self.type(block)
        self.assertEqual(self.type("dyn-get greeting"), "hello, ring")
        self.assertIn("key", self.type("! DYN_PROFILE=/dev/null dyn-get --seed h1 greeting"))

    def test_2_upgraded(self):
        self.begin_writing()
        for package in self.packages:
            shutil.copy(newer(package, MEMORY), self.operator.root / "root" / package.name)
        self.type(*commands("Upgrade the nodes"))
        for number in range(1, 5):
            self.assertEqual(self.type(f"ssh h{number} dpkg-query -W dynamod dynamo-tools").count("+1"), 2)
        self.end_writing()

    def test_3_backed_up_and_restored(self):
        self.type(*commands("Back up once"))
        [changes] = commands("See what has changed since a backup")
        [from_nothing] = commands("Start over after losing all disks")
        load, proof = lines("Restore a whole cluster")
        self.type("dyn-put greeting changed")
        self.assertIn("greeting", self.type(f"! {changes}"))
        self.type(from_nothing)
        self.type("! dyn-get greeting")
        self.type(load)
        self.type(changes)
        self.type(proof)
        self.assertEqual(self.type("dyn-get greeting"), "hello, ring")

    def test_4_disk_lost(self):
        self.begin_writing()
        [empty] = commands("Empty a data directory")
        self.type(f"ssh h2 '{empty}'")
        self.follow("Replace a dead disk")
        self.end_writing()

    def test_5_host_replaced(self):
        self.begin_writing()
        self.hosts[3].switch_off()
        self.type(SET_UP.replace("1 2 3 4", "5"))
        self.follow("Replace a dead node")
        self.end_writing()

    def test_6_host_removed(self):
        self.begin_writing()
        self.type("".join(commands("Remove a node")))
        self.assertNotIn("h2", self.type("dyn-ring status"))
        self.type("ssh h2 " + lines("Uninstall")[0] + " -y")
        self.end_writing()

    def test_7_host_with_two_nodes(self):
        self.begin_writing()
        [start] = commands("Run several nodes on one machine")
        [join] = commands("Add a machine with several nodes")
        for number in (1, 4, 5):
            self.type(f"dyn-ring set h{number} --zone h{number}")
        self.type(SET_UP.replace("1 2 3 4", "2").replace("systemctl enable --now dynamod",
                                                         start.strip()))
        self.type(join.replace("h5", "h2"))
        *_, reboot = commands("Reboot a node")
        self.type(reboot.replace("h5", "h2").replace(" reboot", " true"))
        before = self.type("ssh h2 pidof dynamod").split()
        # An installation of the same package restarts them, as an upgrade does.
        self.type("ssh h2 apt install -y --reinstall ./dynamod_*.deb")
        self.end_writing()
        after = self.type("ssh h2 pidof dynamod").split()
        self.assertEqual((len(before), len(after), set(before) & set(after)), (2, 2, set()))
        self.assertEqual(self.type("dyn-ring status --format tsv | grep -c h2-"), "2\n")
        self.type("ssh h2 apt purge -y dynamod")
        self.assertEqual(self.type("ssh h2 'ls -d /var/lib/dynamo* /etc/systemd/system/*/dynamod*' "
                                   "2>/dev/null || true"), "")


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    folder = pathlib.Path(sys.argv[1]).resolve()
    packages = [*folder.glob("dynamod_*.deb"), *folder.glob("dynamo-tools_*.deb")]
    if missing := lacks():
        print(f"skipped: no Debian hosts can be made without {missing}")
        sys.exit(77)
    if MARK not in os.environ:
        make_root(packages, 5)
    become_private()
    if not is_private():
        print("skipped: no namespaces can be made here")
        sys.exit(77)
    del sys.argv[1]
    cleanup.install()
    take_memory()
    Newcomer.packages = packages
    unittest.main(verbosity=2, failfast=True)


if __name__ == "__main__":
    main()

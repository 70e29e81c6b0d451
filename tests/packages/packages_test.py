#!/usr/bin/env python3
"""The Debian packages, installed into an overlay over this machine's root.

    usage: packages_test.py BUILD [TEST...]

Packs what BUILD has built; packages of the library are tested if it has the shared one. Exits 77
where nothing can be mounted. Nothing on the machine itself is changed.
"""
import configparser
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "cluster"), str(HERE.parent / "install"), str(HERE.parent)]

from debs import as_release, newer, pack, run  # noqa: E402
from private import become_private, is_private, make_devices  # noqa: E402
from project import make_project, program_in  # noqa: E402
from support import TIMEOUT, clean_environment  # noqa: E402
from support.engines import ENGINES  # noqa: E402
from support.readme import ReadmeSession, comparable  # noqa: E402

SCRATCH = pathlib.Path("/mnt")
ENVIRONMENT = clean_environment(inherited={}, PATH="/usr/sbin:/usr/bin:/sbin:/bin")
CONFIGURATION = "etc/dynamo/dynamod.conf"
DATA = "var/lib/dynamo"
GATEWAYS = ("dyn-http.service", "dyn-redis.service")
# Stands for systemd: it notes each call, and whether the programs of the gateways are there.
SYSTEMCTL = """#!/bin/sh
[ -x /usr/bin/dyn-http ] && programs=present || programs=gone
echo "$programs $*" >>/run/systemctl.calls
"""


def mount_root():
    """Shows the machine's files in a folder, where changes stay in memory. All mounts are this run's
    own and end with it."""
    run("mount", "-t", "tmpfs", "-o", "size=2G,mode=0755", "packages", SCRATCH)
    root, upper, work = (SCRATCH / name for name in ("root", "upper", "work"))
    for folder in (root, upper, work):
        folder.mkdir()
    run("mount", "-t", "overlay", "-o", f"lowerdir=/,upperdir={upper},workdir={work}", "overlay", root)
    run("mount", "-t", "proc", "proc", root / "proc")
    for folder in ("dev", "run"):
        run("mount", "-t", "tmpfs", "-o", "mode=0755", folder, root / folder)
    make_devices(root / "dev")
    # Otherwise dpkg has all manual pages of the machine indexed, which can take minutes.
    (root / "var/lib/man-db/auto-update").unlink(missing_ok=True)
    return root


class Packages(unittest.TestCase):
    """The tests go on with the machine as the one before has left it."""
    build: pathlib.Path
    root: pathlib.Path

    @classmethod
    def setUpClass(cls):
        cls.daemons = []
        cls.packages = pack(cls.build, SCRATCH / "packages")
        cls.addClassCleanup(cls.stop)

    # ------------------------------------------------------------------------------ the machine

    @classmethod
    def inside(cls, *words, timeout=TIMEOUT):
        return run("chroot", cls.root, *words, timeout=timeout,
                   env=dict(ENVIRONMENT, DEBIAN_FRONTEND="noninteractive", HOME="/root"))

    def install(self, *packages):
        """Images of containers leave out manual pages, if dpkg is not told otherwise."""
        (self.root / "run/packages").mkdir(exist_ok=True)
        for package in packages:
            run("cp", package, self.root / "run/packages")
        return self.inside("dpkg", "--path-include=*", "--install",
                           *(f"/run/packages/{package.name}" for package in packages))

    def calls_to_systemd(self, action):
        """Returns the (programs, verb, unit) that `action` asks for on a machine that runs systemd."""
        calls, running = self.root / "run/systemctl.calls", self.root / "run/systemd/system"
        systemctl = self.root / "usr/bin/systemctl"
        original = systemctl.read_bytes()
        calls.write_text("")
        running.mkdir(parents=True)
        systemctl.write_text(SYSTEMCTL)
        # The overlay is to be a host, and the image of a container has its packages start no service.
        (self.root / "usr/sbin/policy-rc.d").unlink(missing_ok=True)
        try:
            action()
        finally:
            systemctl.write_bytes(original)
            running.rmdir()
        lines = [[word for word in line.split() if not word.startswith("--")]
                 for line in calls.read_text().splitlines()]
        return [(programs, verb, unit) for programs, verb, *units in lines for unit in units or [""]]

    @classmethod
    def start(cls, name="dynamod", instance=""):
        """Does for the service what systemd does, and waits until it is ready."""
        unit = configparser.ConfigParser(strict=False, interpolation=None)
        file = cls.root / f"usr/lib/systemd/system/{name}.service"
        unit.read_string(file.read_text().replace("%i", instance))
        service = unit["Service"]
        cls.inside("install", "-d", "-o", service["User"], "-m", service["StateDirectoryMode"],
                   f"/var/lib/{service['StateDirectory']}")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notices:
            path = cls.root / "run/notify"
            path.unlink(missing_ok=True)
            notices.bind(str(path))
            path.chmod(0o777)
            notices.settimeout(TIMEOUT)
            daemon = subprocess.Popen(
                ["chroot", str(cls.root), "setpriv", f"--reuid={service['User']}",
                 f"--regid={service['User']}", "--clear-groups", "--pdeathsig=KILL",
                 *shlex.split(service["ExecStart"])], env=dict(ENVIRONMENT, NOTIFY_SOCKET="/run/notify"))
            cls.daemons.append(daemon)
            while notices.recv(4096) != b"READY=1":
                pass

    @classmethod
    def stop(cls):
        while cls.daemons:
            daemon = cls.daemons.pop()
            daemon.send_signal(signal.SIGTERM)
            daemon.wait(TIMEOUT)

    # ------------------------------------------------------------------------------ the tests

    def test_1_installed_files_are_whole(self):
        self.install(*self.packages.values())
        self.assertLessEqual({"dynamod", "dynamo-tools"}, set(self.packages))
        for name in self.packages:
            self.assertEqual(self.inside("dpkg", "--verify", name), "")
            changelog = self.inside("zcat", f"/usr/share/doc/{name}/changelog.gz")
            version = self.inside("dpkg-query", "-W", "-f", "${Version}", name)
            self.assertIn(f"({version})", changelog.splitlines()[0])
        if (HERE.parents[1] / ".git").exists():
            # apt replaces no package by another one of the same version: the first had this one.
            self.inside("dpkg", "--compare-versions", version, "gt", "0.1.0")
        self.inside("systemd-analyze", "verify", "dynamod.service", "dynamod@1.service",
                    "dyn-http.service", "dyn-redis.service", "dyn-heal.service", "dyn-heal.timer")
        self.assertEqual(list(self.root.glob("etc/systemd/system/*/dyn-heal.timer")), [], "it is switched off")

    def test_2_the_configuration_is_accepted_with_each_option_that_it_shows(self):
        sample = (self.root / CONFIGURATION).read_text()
        shown = re.sub(r"^#(?=[a-z-]+ = )", "", sample, flags=re.M)
        self.assertGreater(shown.count("\n"), sample.count("\n#") / 2)
        (self.root / "run/shown.conf").write_text(shown)
        self.inside("sh", "-c", 'cd /etc/dynamo; echo "peer $(dyn-keygen cluster.key)" >access')
        self.addCleanup(self.inside, "rm", "/etc/dynamo/cluster.key", "/etc/dynamo/access")
        for file in (f"/{CONFIGURATION}", "/run/shown.conf"):
            self.inside("dynamod", "--config", file, "--check-config")

    def test_3_an_upgrade_keeps_data_and_configuration(self):
        self.start()
        self.inside("dyn-put", "key", "value")
        configuration = self.root / CONFIGURATION
        changed = configuration.read_text() + 'cache-size = "64MiB"\n'
        configuration.write_text(changed)
        self.stop()
        self.install(newer(self.packages["dynamod"], SCRATCH))
        self.start()
        self.assertEqual(self.inside("dyn-get", "key"), "value")
        self.assertEqual(configuration.read_text(), changed)

    def test_3_an_upgrade_of_the_tools_restarts_running_gateways_and_a_removal_stops_them(self):
        tools = self.packages["dynamo-tools"]
        self.assertEqual(self.calls_to_systemd(lambda: self.install(newer(tools, SCRATCH))),
                         [("present", "daemon-reload", ""),
                          *(("present", "try-restart", unit) for unit in GATEWAYS)])
        self.inside("systemctl", "enable", *GATEWAYS)
        self.assertEqual(self.calls_to_systemd(lambda: self.inside("dpkg", "--remove", "dynamo-tools")),
                         [*(("present", "stop", unit) for unit in (*GATEWAYS, "dyn-heal.timer")), ("gone", "daemon-reload", "")])
        links = self.root / "etc/systemd/system/multi-user.target.wants"
        self.assertEqual(sorted(link.name for link in links.glob("dyn-*")), list(GATEWAYS))
        self.inside("dpkg", "--purge", "dynamo-tools")
        self.assertEqual(list(links.glob("dyn-*")), [])
        self.install(tools)

    def test_3_an_upgrade_of_the_daemon_alone_says_what_a_salvage_needs(self):
        version = self.inside("dpkg-query", "-W", "-f", "${Version}", "dynamo-tools")
        self.assertEqual(self.inside("dpkg-query", "-W", "-f", "${Recommends}", "dynamod"),
                         f"dynamo-tools (= {version})")
        release = version.partition("+")[0]
        self.inside("bash", "-ec", """
            export DYN_CLUSTER_DIR=/run/salvaged
            trap 'dyn-cluster stop -q' EXIT
            dyn-cluster start -q --nodes 1 --base-port 7200 --wait 60s -- --engine rocksdb --partitions 4
            dyn-put --seed 127.0.0.1:7200 --timeout 20s key value""")
        salvage = ("dyn-repair", "salvage", "/run/salvaged/n1", "-o", "/run/salvaged.dump")
        self.assertRegex(self.install(as_release(self.packages["dynamod"], "99.0.0", SCRATCH)),
                         f"warning: dynamo-tools has version {release}, .* install dynamo-tools 99.0.0")
        with self.assertRaisesRegex(AssertionError, f"has version {release}, but the engine .* has version 99.0.0"):
            self.inside(*salvage)
        self.assertNotIn("dynamod: warning", self.install(self.packages["dynamod"]))
        self.inside(*salvage)

    def test_4_another_node_of_the_machine_waits_to_join(self):
        self.start("dynamod@", "2")
        self.assertTrue((self.root / f"{DATA}-2/identity").exists())
        host = socket.gethostname().partition(".")[0]
        self.inside("dyn-ring", "join", "127.0.0.1:7110")
        plan = json.loads(self.inside("dyn-ring", "plan", "--quiet", "--format", "json"))
        self.assertIn((f"{host}-2", host), [(node["name"], node["zone"]) for node in plan["nodes"]])
        self.inside("dyn-ring", "discard")

    def test_4_they_have_the_rocksdb_engine_and_dyn_redis(self):
        self.assertIn("librocksdb", self.inside("dpkg-query", "-W", "-f", "${Depends}", "dynamod"))
        self.assertEqual(self.inside("bash", "-ec", """
            export DYN_CLUSTER_DIR=/run/rocksdb
            trap 'dyn-cluster clean -q' EXIT
            dyn-cluster start -q --nodes 1 --base-port 7300 --wait 60s -- --engine rocksdb
            eval "$(dyn-cluster env)"
            dyn-ring -q prefix app: --consistent >/dev/null
            coproc dyn-redis -q --prefix app: --listen 127.0.0.1:0
            read -r url <&"${COPROC[0]}"
            redis-cli -u "$url" incr visits
            kill $!
            dyn-get app:visits"""), "1\n1")

    def test_4_they_run_the_session_of_the_readme_with_each_engine(self):
        without = ("export PATH",) if "libdynamo-dev" in self.packages else ("export PATH", "python3")
        for engine in ENGINES:
            with self.subTest(engine):
                session = ReadmeSession(engine, 7400, without)
                folder = f"/run/readme-{engine}"
                self.inside("mkdir", folder)
                printed = self.inside("env", "--chdir", folder, f"TMPDIR={folder}", "DYN_TIMEOUT=20s",
                                      "PYTHONDONTWRITEBYTECODE=1", "bash", "-c", session.script(),
                                      timeout=600)
                self.assertEqual(comparable(printed), session.shown())

    def test_5_programs_find_the_library(self):
        if "libdynamo-dev" not in self.packages:
            self.skipTest("the build has no shared library")
        page = self.inside("zcat", "/usr/share/man/man3/libdynamo.3.gz")
        make_project(self.root / "run/project", page)
        self.inside("cmake", "-S", "/run/project", "-B", "/run/project/build")
        self.inside("cmake", "--build", "/run/project/build")
        flags = self.inside("pkg-config", "--cflags", "--libs", "dynamo").split()
        self.inside("g++", "/run/project/user.cc", *flags, "-o", "/run/project/user")
        for program in ("/run/project/build/user", "/run/project/user"):
            self.assertEqual(self.inside(program, "127.0.0.1:7100"), "hello\n")
            self.assertIn("libdynamo.so.3 => /lib", self.inside("ldd", program))
        page = self.inside("zcat", "/usr/share/man/man3/libdynamo-c.3.gz")
        (self.root / "run/user.c").write_text(program_in(page))
        flags = self.inside("pkg-config", "--cflags", "--libs", "dynamo-c").split()
        self.inside("gcc", "/run/user.c", *flags, "-o", "/run/user")
        self.assertEqual(self.inside("/run/user"), "2 siblings\nmilk,tea\n")
        self.assertEqual(self.inside("/usr/bin/python3", "-B", "/usr/share/doc/libdynamo-dev/examples/cart.py",
                                     "anna", "tea"), "tea\n")

    def test_6_a_removal_keeps_the_data_and_a_purge_deletes_it(self):
        self.stop()
        self.inside("dpkg", "--remove", "dynamod")
        self.assertFalse((self.root / "usr/sbin/dynamod").exists())
        self.assertTrue((self.root / CONFIGURATION).exists())
        self.install(self.packages["dynamod"])
        self.start()
        self.assertEqual(self.inside("dyn-get", "key"), "value")
        self.stop()
        self.inside("dpkg", "--purge", *self.packages)
        self.assertEqual([place for place in ("etc/dynamo", DATA, f"{DATA}-2", "usr/include/dynamo")
                          if (self.root / place).exists()], [])


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if os.geteuid() != 0:
        print("skipped: packages are installed by root")
        sys.exit(77)
    become_private()
    if not is_private():
        print("skipped: no namespaces can be made here")
        sys.exit(77)
    Packages.build = pathlib.Path(sys.argv.pop(1)).resolve()
    try:
        Packages.root = mount_root()
    except (AssertionError, PermissionError) as error:
        print(f"skipped: {error}")
        sys.exit(77)
    unittest.main(verbosity=2)


if __name__ == "__main__":
    main()

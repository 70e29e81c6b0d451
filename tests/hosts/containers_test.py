#!/usr/bin/env python3
"""dynamo-containers(7), by its own command lines, with namespaces for pods.

    usage: containers_test.py BIN [ROOT]

ROOT is the mounted image of the Containerfile; the pods then run in it, as its user.
Exits 77 where no namespaces can be made.
"""
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import unittest

import yaml

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS / "cluster"), str(TESTS / "interop")]

import cleanup  # noqa: E402
import page  # noqa: E402
from network import Skip, bridge, ip, machine  # noqa: E402
from private import become_private, is_private  # noqa: E402
from support import Daemon, Programs, eventually  # noqa: E402

NET = "10.98.0"
BIN = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else sys.exit(__doc__)
ROOT = sys.argv[2] if len(sys.argv) > 2 else None
USER = int(re.search(r"USER (\d+)", page.commands("Build the image")[0])[1])
SPECS = {one["kind"]: one["spec"] for one in yaml.safe_load_all(page.commands("Deploy the StatefulSet")[0])}
POD = SPECS["StatefulSet"]["template"]["spec"]
CONTAINER = POD["containers"][0]
JOB = SPECS["Job"]["template"]["spec"]["containers"][0]["command"]
SHRINK, REPLACE = (["bash", "-c", line.split(" -- ")[1]]
                   for line in page.commands("Add or remove pods") + page.commands("Replace a lost volume"))
NUMBERS = itertools.count(1)


class Pod(Daemon):
    def __init__(self, scratch, name):
        super().__init__(name, scratch / f"{name}.log")
        self.scratch = scratch
        self.volume = scratch / name
        self.volume.mkdir()
        if ROOT:
            os.chown(self.volume, 0, POD["securityContext"]["fsGroup"])
            self.volume.chmod(0o2770)
        self.network = machine(name, "pods")
        self.address = None

    def move(self, address):
        self.address = address
        ip("addr", "flush", "dev", "eth0", host=self.network)
        ip("neigh", "flush", "all", host=self.network)
        ip("addr", "add", f"{address}/24", "dev", "eth0", host=self.network)

    def inside(self, words):
        """Each command is process 1."""
        words = [word.replace("$(POD)", self.name).replace("$(NS)", "shop") for word in words]
        sources = {"data": self.volume, "keys": self.scratch / "secret"}
        mounts = {mount["mountPath"]: sources[mount["name"]] for mount in CONTAINER["volumeMounts"]}
        enter = ["setpriv", "--pdeathsig", "KILL", "nsenter", "-t", str(self.network), "-n",
                 "unshare", "--pid", "--kill-child"]
        if ROOT:
            binds = "".join(f"mount --bind {source} {ROOT}{path} && "
                            for path, source in (mounts | {"/etc/hosts": "/etc/hosts"}).items())
            return [*enter, f"--mount-proc={ROOT}/proc", "sh", "-c", binds + 'exec "$@"', "-", "chroot",
                    f"--userspec={USER}:{USER}", ROOT, "env", "-i", "HOME=/", "PATH=/usr/sbin:/usr/bin",
                    "setpriv", "--pdeathsig", "KILL", *words]
        for path, source in mounts.items():
            words = [word.replace(path, str(source)) for word in words]
        return [*enter, "--mount-proc", "env", f"PATH={BIN}:/usr/bin", f"DYN_PROFILE={sources['keys']}/profile", *words]

    def command(self):
        return self.inside(CONTAINER["command"])

    def end(self, how):
        outer = self.process.pid
        os.kill(int(pathlib.Path(f"/proc/{outer}/task/{outer}/children").read_text()), how)
        return self.process.wait(self.timeout)


class Containers(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(cleanup.scratch_directory())
        self.programs = Programs(BIN, self.scratch, timeout=400)
        self.mount_secret()
        (self.scratch / "hosts").touch()
        self.programs.ok("mount", "--bind", "hosts", "/etc/hosts")
        self.pods = [Pod(self.scratch, f"dynamo-{n}") for n in range(SPECS["StatefulSet"]["replicas"])]
        self.client = Pod(self.scratch, "client")
        self.client.move(f"{NET}.200")
        for pod in self.pods:
            self.addCleanup(pod.kill)

    def mount_secret(self):
        """As the kubelet does it: behind two symbolic links, and readable by the group."""
        files = self.scratch / "secret/..2026"
        files.mkdir(parents=True)
        self.programs.ok("sh", "-ec", f"cd {files}; kubectl() {{ :; }}\n" + page.commands("Create the secret")[0])
        (files.parent / "..data").symlink_to(files.name)
        for file in files.iterdir():
            file.chmod(POD["volumes"][0]["secret"]["defaultMode"])
            if ROOT:
                os.chown(file, 0, POD["securityContext"]["fsGroup"])
            (files.parent / file.name).symlink_to(f"..data/{file.name}")

    def start(self, pods, addresses=None):
        """Their names resolve only after they have started."""
        for pod in pods:
            pod.move(addresses.pop() if addresses else f"{NET}.{next(NUMBERS)}")
        ip("neigh", "flush", "all", host=self.client.network)
        for pod in pods:
            pod.launch()
        for pod in pods:
            eventually(lambda: self.probe(pod, "startup") == 0, pod.log, pause=0.2)
        (self.scratch / "hosts").write_text("".join(
            f"{pod.address} {pod.name}.dynamo.shop.svc {pod.name}.dynamo\n" for pod in self.pods if not pod.ended()))

    def probe(self, pod, kind):
        return self.programs.run(*pod.inside(CONTAINER[f"{kind}Probe"]["exec"]["command"])).returncode

    def shell(self, script):
        return self.programs.ok(*self.client.inside(
            ["env", "DYN_SEEDS=dynamo-0.dynamo,dynamo-1.dynamo", "DYN_TIMEOUT=20s", "bash", "-ec", script])).decode()

    def at_once(self, words):
        rivals = [subprocess.Popen(pod.inside(words), env=self.programs.environment) for pod in self.pods[1:4]]
        self.assertEqual([rival.wait(400) for rival in rivals], [0, 0, 0])

    def values(self):
        return sorted(self.shell("dyn-get -r 3 --prefix '' --format tsv").splitlines())

    def becomes_healthy(self):
        eventually(lambda: self.shell("dyn-ring check || true") == "healthy\n",
                   lambda: self.shell("dyn-ring status"), pause=0.3)
        ring = json.loads(self.shell("dyn-ring status --format json"))
        self.assertEqual(([node["name"] for node in ring["nodes"]], ring["staged"]),
                         ([pod.name for pod in self.pods], []))
        self.assertEqual({self.probe(pod, "readiness") for pod in self.pods}, {0})

    def test_the_life_of_a_stateful_set(self):
        first, *others = self.pods
        early = subprocess.Popen(self.client.inside(JOB), env=self.programs.environment)
        self.start(self.pods)
        self.at_once(JOB)
        self.assertEqual(early.wait(400), 0)
        self.becomes_healthy()
        self.shell("dyn-ring prefix one/ --consistent; dyn-ring prefix last/ --last-write-wins;"
                   "dyn-ring commit --wait; dyn-incr count 7; dyn-put --ttl 1h ends soon;"
                   r"printf '%s\tv\n' {one,last,plain}/{1..200} | dyn-put --batch - --format tsv")
        values = self.values()
        self.assertEqual(len(values), 602)
        take_lock = "dyn-lock job -- printenv DYN_LOCK_TOKEN"
        token = int(self.shell(take_lock))

        # Four get the address that another one had.
        self.assertEqual({pod.end(signal.SIGTERM) for pod in self.pods}, {0})
        self.start(self.pods, [f"{NET}.100", *(pod.address for pod in reversed(others))])
        self.becomes_healthy()
        self.assertEqual(self.values(), values)

        # The node that has created the cluster loses its volume, and is the first to come back.
        for pod in others:
            pod.end(signal.SIGKILL)
        self.assertEqual(self.probe(first, "readiness"), 0)
        self.assertEqual(self.probe(others[0], "liveness"), 5)
        first.end(signal.SIGKILL)
        shutil.rmtree(first.volume / "node")
        self.start([first])
        self.programs.ok(*first.inside(["dyn-ring", "apply", "--wait-for=1s", "127.0.0.1"]), code=4)
        self.start(others)
        self.assertEqual((self.probe(first, "liveness"), self.probe(first, "readiness")), (0, 1))
        self.programs.ok(*self.client.inside(JOB), code=6)
        self.at_once(REPLACE)
        self.becomes_healthy()
        self.assertEqual(self.values(), values)

        # One pod moves while the others run.
        others[1].end(signal.SIGKILL)
        self.start([others[1]])
        self.at_once(SHRINK)
        self.pods.pop().end(signal.SIGKILL)
        self.becomes_healthy()
        self.assertEqual(self.shell("dyn-repair run --dry-run"), "")
        self.assertEqual(self.values(), values)
        self.assertGreater(int(self.shell(take_lock)), token)


if __name__ == "__main__":
    become_private()
    try:
        if not is_private():
            raise Skip("namespaces need root, or user namespaces")
        bridge("pods", NET)
    except Skip as reason:
        print(reason)
        sys.exit(77)
    cleanup.install()
    unittest.main(argv=sys.argv[:1])

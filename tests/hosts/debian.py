"""Hosts as a newcomer has them: Debian 12 from debootstrap, booted by systemd, reached by ssh.

All share one root, made once and kept outside the checkout. What a host changes is in memory, like all
that is mounted for it, and goes with the namespace of this run: nothing has to be deleted.
"""
import os
import pathlib
import shutil
import socket
import subprocess

import cleanup
from debs import run
from network import bridge, ip, machine
from private import make_devices
from support import eventually

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "dynamo"
ROOT = CACHE / "debian-12"
MIRROR = "http://deb.debian.org/debian"
NET = "10.0.0"
MEMORY = pathlib.Path("/mnt")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "HOME": "/root",
               "DEBIAN_FRONTEND": "noninteractive"}
# Where systemd-nspawn puts its processes, with each way in which a machine mounts these groups.
GROUPS = [folder for folder in map(pathlib.Path, ("/sys/fs/cgroup", "/sys/fs/cgroup/systemd",
                                                  "/sys/fs/cgroup/unified"))
          if (folder / "cgroup.procs").exists()]


def lacks():
    """What this machine does not have of what hosts need, or nothing."""
    if os.geteuid() != 0:
        return "root"
    if not GROUPS or not all(os.access(group, os.W_OK) for group in GROUPS):
        return "control groups"
    return ", ".join(name for name in ("debootstrap", "systemd-nspawn") if not shutil.which(name))


def make_root(packages, count):
    """The root that all hosts begin with. It has what the packages depend on as apt has it after a
    download, because the hosts cannot reach the mirror."""
    if not ROOT.exists():
        print(f"making a Debian root, which {CACHE} then keeps", flush=True)
        made = CACHE / f"debian-12.{os.getpid()}"
        made.mkdir(parents=True)
        # What debootstrap mounts there is gone when it has ended, however it ends.
        run("unshare", "--mount", "--propagation", "private", "debootstrap", "--variant=minbase",
            "--include=systemd-sysv,openssh-server", "bookworm", made, MIRROR)
        run("chroot", made, "sh", "-c", "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && "
            "cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys", env=ENVIRONMENT)
        (made / "root/.ssh/config").write_text("StrictHostKeyChecking accept-new\nLogLevel ERROR\n")
        made.rename(ROOT)
    (ROOT / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
        f"{NET}.{number} h{number}\n" for number in range(1, count + 1)))
    given = [ROOT / "var/cache/apt" / package.name for package in packages]
    run("cp", *packages, ROOT / "var/cache/apt")
    run("chroot", ROOT, "sh", "-c", "apt-get update && apt-get install --yes --download-only "
        "/var/cache/apt/*.deb", env=ENVIRONMENT)
    for copy in given:
        copy.unlink()


def take_memory():
    """Where all files of this run are, in place of the machine's own that programs would write."""
    for place in (MEMORY, "/run"):
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "hosts", place)


def overlay(name):
    """The root as one machine sees and changes it."""
    seen, changes, work = (MEMORY / f"{name}{what}" for what in ("", ".changes", ".work"))
    for folder in (seen, changes, work):
        folder.mkdir()
    run("mount", "-t", "overlay", "-o", f"lowerdir={ROOT},upperdir={changes},workdir={work}",
        "overlay", seen)
    (seen / "etc/hostname").write_text(f"{name}\n")
    return seen


class Operator:
    """Where commands are typed: a Debian that can log in to the hosts, on the bridge between them."""

    def __init__(self):
        bridge("hosts", NET)
        self.root = overlay("operator")
        run("mount", "-t", "proc", "proc", self.root / "proc")
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "dev", self.root / "dev")
        make_devices(self.root / "dev")

    def words(self, script):
        return ["chroot", str(self.root), "bash", "-e", "-o", "pipefail", "-c", f"cd; {script}"]

    def type(self, script):
        return run(*self.words(script), env=ENVIRONMENT, timeout=900)


def is_empty(group):
    """Whether no process is left in this control group; removes it then."""
    for folder, _, _ in os.walk(group, topdown=False):
        try:
            os.rmdir(folder)
        except OSError:
            return False
    return True


class Host:
    """One machine, switched on and off."""

    def __init__(self, number):
        self.name, self.address = f"h{number}", f"{NET}.{number}"
        self.console = MEMORY / f"{self.name}.console"
        self.groups = [folder / f"dynamo-{os.getpid()}-{self.name}" for folder in GROUPS]
        self.network = machine(self.name, "hosts")
        ip("addr", "add", f"{self.address}/24", "dev", "eth0", host=self.network)
        self.process = self.boot(overlay(self.name))
        cleanup.later(self.switch_off)

    def boot(self, root):
        for group in self.groups:
            group.mkdir()
        enter = "".join(f"echo $$ >{group}/cgroup.procs; " for group in self.groups)
        with open(self.console, "wb") as console:
            # All that the host runs ends with the first process of its namespace, and that with ours.
            return subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "nsenter", "-t", str(self.network), "-n", "--",
                 "sh", "-c", f'{enter}exec "$@"', "sh",
                 "unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
                 "systemd-nspawn", "--boot", "--quiet", "--register=no", "--keep-unit",
                 f"--directory={root}", f"--machine={self.name}", "--resolv-conf=off",
                 "--timezone=off", "--console=pipe"],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)

    def switch_off(self):
        """As when the power fails."""
        self.process.kill()
        self.process.wait()
        eventually(lambda: all(map(is_empty, self.groups)), f"{self.name} is off")

    def is_up(self):
        """Whether one can log in. Fails if the host has ended."""
        if self.process.poll() is not None:
            raise AssertionError(f"{self.name} does not boot:\n{self.console.read_text()[-2000:]}")
        try:
            socket.create_connection((self.address, 22), 1).close()
        except OSError:
            return False
        return True

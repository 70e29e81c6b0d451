"""A dynamod that is a child of the test."""
import signal
import subprocess

from .environment import clean_environment
from .waiting import TIMEOUT, Stuck, eventually


class Daemon:
    """Runs `words`, or the command() of a subclass. Every start appends to the same log.

    `environment` holds variables to add to a clean one."""

    def __init__(self, name, log_path, words=(), environment=None, timeout=TIMEOUT):
        self.name = name
        self.log_path = log_path
        self.words = words
        self.environment = environment
        self.timeout = timeout
        self.process = None
        self.started_at = 0  # length of the log then

    def command(self):
        return self.words

    def launch(self):
        """Starts it without waiting."""
        with open(self.log_path, "ab") as log:
            self.started_at = log.tell()
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log,
                                            env=clean_environment(**self.environment or {}))

    def wait_ready(self):
        """Returns whether it serves; False if it ended instead."""
        eventually(lambda: self.is_ready() or self.ended(),
                   lambda: f"{self.name} is ready\n{self.said()[-2000:]}", self.timeout, 0.01)
        return not self.ended()

    def start(self):
        """Starts it and waits until it serves."""
        self.launch()
        if not self.wait_ready():
            raise Stuck(f"{self.name} did not start: exit {self.process.returncode}\n{self.log()}")
        return self

    def stop(self, how=signal.SIGTERM):
        """Returns its exit status."""
        self.process.send_signal(how)
        return self.process.wait(self.timeout)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def ended(self):
        return self.process is None or self.process.poll() is not None

    def is_ready(self):
        return "ready: clients at" in self.said()

    def said(self):
        """What it has logged since the last start."""
        with open(self.log_path, "rb") as log:
            log.seek(self.started_at)
            return log.read().decode(errors="replace")

    def log(self):
        """What it has logged in all starts."""
        with open(self.log_path, encoding="utf-8") as log:
            return log.read()

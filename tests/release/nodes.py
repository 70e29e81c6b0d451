"""Three daemons at addresses that the released data names: the loopback has a net of its own."""
import functools
import pathlib
import shutil
import signal
import socket
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))

import support  # noqa: E402
from support import Daemon, Programs  # noqa: E402

PATIENCE = 300  # seconds: a deadline, not an expectation
PORT = 27500

eventually = functools.partial(support.eventually, seconds=PATIENCE, pause=0.05)


def address(number):
    return f"127.24.73.{number}:{PORT}"


class Nodes(Programs):
    """n1, n2 and n3, each with its data directory in `self.scratch`."""

    def __init__(self, bin_directory):
        self.bin = pathlib.Path(bin_directory).resolve()
        super().__init__(self.bin, pathlib.Path(tempfile.mkdtemp(prefix="dyn-released-")), PATIENCE,
                         DYN_TIMEOUT="20s", DYN_SEEDS=",".join(map(address, (1, 2, 3))))
        self.daemons = {}
        # Only one test at a time can have the addresses, whatever checkout it belongs to.
        self.turn = socket.socket(socket.AF_UNIX)
        eventually(self.takes_turn, "the addresses are free")

    def takes_turn(self):
        try:
            self.turn.bind("\0dynamo-test-released-data")
        except OSError:
            return False
        return True

    def start(self, number, *options):
        log = self.scratch / f"n{number}.log"
        log.unlink(missing_ok=True)
        self.daemons[number] = Daemon(
            f"n{number}", log,
            [self.bin / "dynamod", "--data-dir", self.scratch / f"n{number}",
             "--name", f"n{number}", "--listen", address(number), "--durability", "os",
             "--cache-size", "16MiB", "--purge-interval", "8760h", *options],
            timeout=PATIENCE)
        self.daemons[number].start()

    def end(self, number, how=signal.SIGTERM):
        self.daemons[number].stop(how)
        del self.daemons[number]

    def close(self):
        for daemon in self.daemons.values():
            daemon.kill()
        self.turn.close()
        shutil.rmtree(self.scratch, ignore_errors=True)

    def ok(self, *words, stdin=b"", code=0):
        return super().ok(*words, stdin=stdin, code=code).decode()

    def hints(self, *numbers):
        """How many the nodes keep for others."""
        return sum(int(self.ok("dyn-stats", "--seed", address(number), "--format", "tsv",
                               "hints.held").split()[-1]) for number in numbers)

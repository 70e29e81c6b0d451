"""dyn-redis on a real cluster, and a client that shows replies as they are."""
import pathlib
import socket
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cli"))

from harness import Tools  # noqa: E402


def encoded(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Caller:
    """A reply is (mark, value), such as (":", 1) or ("*", [...]); None if the connection has ended."""

    def __init__(self, place):
        if isinstance(place, int):
            self.socket = socket.create_connection(("127.0.0.1", place), 120)
        else:
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(place)
        self.file = self.socket.makefile("rb")

    def close(self):
        self.file.close()
        self.socket.close()

    def read(self):
        line = self.file.readline()
        if not line:
            return None
        mark, rest = chr(line[0]), line[1:-2]
        if mark == "$" and rest != b"-1":
            return mark, self.file.read(int(rest) + 2)[:-2]
        if mark in "*%":
            return mark, [self.read() for _ in range(int(rest) * (2 if mark == "%" else 1))]
        return mark, int(rest) if mark in ":$" else rest

    def send(self, data):
        self.socket.sendall(data)
        return self.read()

    def __call__(self, *words):
        return self.send(encoded(*words))

    def pipeline(self, commands):
        self.socket.sendall(b"".join(encoded(*words) for words in commands))
        return [self.read() for _ in commands]


OK = ("+", b"OK")
NULL = ("$", -1)


class Gateways(Tools):
    """The prefix one: is consistent, and under last: the last write wins."""
    daemon_options = ("--partitions", "8", "--durability", "os")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.shell("dyn-ring prefix last: --last-write-wins && dyn-ring commit --wait && "
                  "dyn-ring prefix one: --consistent").check_returncode()

    def serve(self, prefix, *words, before=()):
        """Returns its port or socket. `before`: a command that runs it."""
        log = self.enterContext(tempfile.NamedTemporaryFile(dir=self.scratch))
        self.log = pathlib.Path(log.name).read_text
        self.addCleanup(lambda read=self.log: sys.stderr.write(read()))
        self.server = self.enterContext(subprocess.Popen(
            [*before, "dyn-redis", "--prefix", prefix,
             *(() if "--listen" in words else ("--listen", "127.0.0.1:0")), *words],
            env=self.environment, cwd=self.scratch, stdout=subprocess.PIPE, stderr=log, text=True))
        self.addCleanup(self.server.terminate)
        url = self.server.stdout.readline().strip()
        # Without a port, a client would turn to 6379, which is not ours.
        self.assertTrue(url, self.log())
        return int(url.rpartition(":")[2]) if url.startswith("redis://") else url

    def connect(self, place):
        caller = Caller(place)
        self.addCleanup(caller.close)
        return caller

    def fails(self, reply, text):
        self.assertEqual(reply[0], "-", reply)
        self.assertIn(text, reply[1].decode())

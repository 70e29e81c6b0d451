"""The session in README.md: all its console blocks, as one script for bash."""
import pathlib
import re
import shlex

README = (pathlib.Path(__file__).resolve().parents[2] / "README.md").read_text(encoding="utf-8")
GATEWAY_PORTS = {"dyn-http": 7080, "dyn-redis": 6379}
SHOWN_PORTS = [7100, 7110, 7120, 7130, *GATEWAY_PORTS.values()]
PROLOGUE = """set -e -o pipefail
exec 2>&1
trap 'kill $(jobs -p) 2>/dev/null || true; dyn-cluster -q clean' EXIT
mkfifo listening
"""


def comparable(text):
    """Masks what differs between runs: a plan's id, sizes and estimate, and its column widths."""
    text = re.sub(r"\bp-[0-9a-f]{8}\b|[\d.]+ (?:[KMG]i)?B\b|\d+%|(?<=ETA )\S+", "...", text)
    return re.sub(" +", " ", text)


class ReadmeSession:
    """Runs in a scratch directory, on the ports of six nodes from `base_port`.

    Commands that begin with one of `without` are left out.
    """

    def __init__(self, engine, base_port, without=()):
        self.engine = engine
        self.ports = {shown: base_port + 10 * at for at, shown in enumerate(SHOWN_PORTS)}
        text = "".join(re.findall(r"(?ms)^```console\n(.*?)^```$", README))
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda port: str(self.ports[int(port[0])]), text)
        self.steps = [step for step in re.split(r"(?m)^\$ ", text)[1:] if not step.startswith(without)]

    def shown(self):
        return comparable("".join(f"$ {step}" for step in self.steps))

    def script(self):
        commands = [step.splitlines()[0] for step in self.steps]
        return PROLOGUE + "".join(f"echo {shlex.quote('$ ' + command)}\n{self.checked(command)}\n"
                                  for command in commands)

    def checked(self, command):
        if command.endswith("&"):
            # A reader types on once the gateway has printed its address.
            port = self.ports[GATEWAY_PORTS[command.split()[0]]]
            return f"{command[:-1]} --listen 127.0.0.1:{port} >listening & timeout 60 head -n 1 listening"
        command = re.sub(r"(start --nodes \d+)( --(?= ))?",
                         rf"\1 --base-port {self.ports[7100]} -- --engine {self.engine}", command)
        # set -e alone would overlook a failure before &&.
        status = 1 if "# exits 1" in command else 0
        return f"status=0; {{ {command}\n}} || status=$?; test $status = {status}"

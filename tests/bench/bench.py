"""What benchmarks share: a cluster that dyn-cluster runs, and the tools that work on it."""
import argparse
import json
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS / "cluster"), str(TESTS / "interop")]

import cleanup  # noqa: E402
from support import LocalCluster, Stuck, eventually  # noqa: E402

BUILT = TESTS.parent / "build" / "bin"
# No benchmark waits for less time than it takes a busy machine.
PATIENCE = 600
TICKS = os.sysconf("SC_CLK_TCK")


class Local(LocalCluster):
    """Daemons n1, n2 and so on, in a directory that goes when this process does. `daemon` is a
    program that runs dynamod, if it is not run directly."""

    def __init__(self, binaries, nodes, *options, daemon=None, start_options=(), spare=0,
                 environment=None):
        super().__init__(binaries, cleanup.scratch_directory(), nodes, spare, timeout=PATIENCE,
                         DYN_TIMEOUT="60s")
        self.names = [f"n{number + 1}" for number in range(nodes)]
        self.address_of = dict(zip(self.names, self.addresses))
        self.environment.update(environment or {})
        if daemon:
            self.environment["DYNAMOD"] = daemon
        cleanup.later(self.clean)
        self.start(*options, start_options=start_options)

    # ------------------------------------------------------------------------------------ tools

    def tool(self, *words, stdin=""):
        return subprocess.run(words, input=stdin, capture_output=True, text=True, check=False,
                              env=self.environment, timeout=PATIENCE)

    def must(self, *words, stdin="", codes=(0,)):
        """Its standard output."""
        done = self.tool(*words, stdin=stdin)
        if done.returncode not in codes:
            raise Stuck(f"{' '.join(words)}: exit {done.returncode}: {done.stderr.strip()}")
        return done.stdout

    def object_of(self, *words, codes=(0,)):
        return last_object(self.must(*words, "--format", "json", codes=codes))

    def begin(self, *words):
        """The tool, running; it is ended should this process end before."""
        process = subprocess.Popen(words, env=self.environment, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        cleanup.later(process.kill)
        return process

    def stat(self, name, node):
        """One number that a node tells of itself."""
        return float(self.must("dyn-stats", "--node", node, name, "--format", "tsv").split()[-1])

    def pids(self):
        return [node["pid"] for node in self.object_of("dyn-cluster", "list")["nodes"]]

    def requests(self, kind, in_flight, *words):
        """The report of gets, or of default puts, which read R copies first."""
        told = self.object_of("dyn-bench", "run", "--reads", "100" if kind == "get" else "0",
                              "--observe-r", "0", "--in-flight", str(in_flight), "--quiet", *words)
        if told["errors"]:
            raise Stuck(f"dyn-bench: {told['errors_by_code']}")
        return told

    def cluster(self, *words):
        self.must("dyn-cluster", "--wait", "120s", *words)

    # ------------------------------------------------------------------------------------- data

    def load(self, keys, value_size):
        self.must("dyn-bench", "load", "--keys", str(keys), "--value-size", str(value_size),
                  "--in-flight", "256", "--quiet")

    def be_whole(self):
        """Has all owners hold the same, with no hint left."""
        eventually(lambda: self.tool("dyn-repair", "run").returncode == 0 and
                   all(self.stat("hints.held", name) == 0 for name in self.names),
                   "all owners hold the same", PATIENCE, 0.2)

    def is_rebuilding(self):
        """Also true while a node does not answer."""
        nodes = self.object_of("dyn-repair", "status", codes=(0, 1, 7))["nodes"]
        return any(node["rebuilding"] for node in nodes) or len(nodes) < len(self.names)

    def data_of(self, name):
        found = [path.parent for path in pathlib.Path(self.scratch, "cluster").glob("**/identity")
                 if name in path.parts]
        if len(found) != 1:
            raise Stuck(f"the data of {name} is not in one place: {found}")
        return found[0]

    def copy_data(self, name, to):
        """Of a node that was killed."""
        shutil.copytree(self.data_of(name), to)

    def put_back(self, name, copy):
        """A killed node comes back with what it held when the copy was made."""
        data = self.data_of(name)
        shutil.rmtree(data)
        shutil.copytree(copy, data)
        self.cluster("restart", name)


class Load:
    """dyn-bench at a rate, until it is ended: open loop, so that latency counts from the moment at
    which a request was due."""

    def __init__(self, local, given, *words):
        self.process = local.begin("dyn-bench", "run", "--keys", str(given.keys), "--value-size",
                                   str(given.value_size), "--rate", str(given.rate), "--reads",
                                   str(given.reads), "--format", "json", *words)

    def report(self, codes=(0,)):
        out, said = self.process.communicate(timeout=PATIENCE)
        if self.process.returncode not in codes:
            raise Stuck(f"dyn-bench: exit {self.process.returncode}: {said.strip()} {out.strip()}")
        return last_object(out)

    def end(self, codes=(0,)):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGINT)
        return self.report(codes)


def generate(given, system, work, processes, depth=1, *, size=100, port=0, environment=None):
    """The report of load_generator.cc."""
    program = given.bin.parent / "tests" / "load_generator"
    if not program.exists():
        raise Stuck(f"{program} is missing; cmake --build build -t load_generator")
    words = (system, work, processes, depth, 0 if work == "fill" else given.seconds, given.keys,
             size, port)
    done = subprocess.run([program, *map(str, words)], capture_output=True, text=True, check=False,
                          env=environment, timeout=PATIENCE)
    if done.returncode:
        raise Stuck(f"load_generator: exit {done.returncode}: {done.stderr.strip()}")
    return last_object(done.stdout)


def change(local):
    """Commits what is staged. The seconds until all that moves has arrived."""
    began = time.monotonic()
    local.must("dyn-ring", "commit", "--timeout", "60s")
    while local.tool("dyn-ring", "wait", "--timeout", "300s").returncode:
        if time.monotonic() > began + PATIENCE:
            raise Stuck("the change does not end: " + local.must("dyn-ring", "transfers"))
    return time.monotonic() - began


def cpu_of(processes):
    """The seconds of processor time that they have used."""
    fields = (pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
              for pid in processes)
    return sum(int(field[11]) + int(field[12]) for field in fields) / TICKS


def last_object(out):
    return json.loads(out.splitlines()[-1])


def median(values):
    return statistics.median(values)


def octets_text(octets):
    for unit in ("", " KiB", " MiB"):
        if octets < 1024 or unit == " MiB":
            return f"{octets:.0f}" if not unit else f"{octets:.1f}{unit}"
        octets /= 1024
    raise AssertionError("unreachable")


def timed(action):
    """What it returns, and the seconds that it took."""
    began = time.monotonic()
    value = action()
    return value, time.monotonic() - began


def ratios(given, rows, at_least=False):
    """Prints the median of the rounds for each (name, goal, function that measures a ratio).
    Returns what --check has to report. A goal is a maximum, unless `at_least`."""
    missed = []
    for name, goal, measure in rows:
        found = sorted(measure() for _ in range(given.rounds))
        print(f"{name:<44} {median(found):>6.2f}  ({found[0]:.2f} to {found[-1]:.2f}), goal {goal}",
              flush=True)
        if given.check and (median(found) < goal if at_least else median(found) > goal):
            missed.append(f"{name}: {median(found):.2f}, and the goal is {goal}")
    return missed


def numbers(text):
    return [int(number) for number in text.split(",")]


def add_options(parser):
    """Those of every benchmark."""
    parser.add_argument("--check", action="store_true",
                        help="exit 1 when a bar is missed; figures of a busy machine miss them")
    parser.add_argument("--bin", default=BUILT, type=pathlib.Path, metavar="DIR",
                        help="where the daemon and the tools are; build/bin when not given")


def options(about, table, durability="os"):
    """The parser of a benchmark under load; of each option the name, type, usual value, its word for
    --help and what it is."""
    parser = argparse.ArgumentParser(description=about,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, kind, value, metavar, text in table:
        parser.add_argument("--" + name, type=kind, default=value, metavar=metavar,
                            help=f"{text}; {value} when not given")
    parser.add_argument("--durability", default=durability, choices=("os", "one", "sync"),
                        help=f"of the daemons; {durability} when not given")
    add_options(parser)
    return parser


def run(main, parser):
    """The exit status: 0, or 1 when a bar was missed, or something stuck."""
    given = parser.parse_args()
    if not os.access(given.bin / "dynamod", os.X_OK):
        parser.error(f"no dynamod in {given.bin}; say --bin DIR")
    cleanup.install()
    try:
        missed = main(given, parser)
    except Stuck as error:
        missed = [str(error)]
    for one in missed:
        print(f"MISSED {one}", file=sys.stderr)
    return 1 if missed else 0

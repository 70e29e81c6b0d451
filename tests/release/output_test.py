#!/usr/bin/env python3
"""What scripts lean on: of every command its exit code, JSON fields, columns and their titles.

    usage: output_test.py [--update] BIN

outputs.json has them as the first release (commit 2473fb6) gave them. Fields may be added anywhere,
columns behind the others; what was there stays, with its type.
"""
import functools
import json
import pathlib
import re
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cli"))
UPDATE = "--update" in sys.argv[1:2] and bool(sys.argv.pop(1))

from harness import Tools, free_base_port  # noqa: E402

OUTPUTS = pathlib.Path(__file__).resolve().parent / "outputs.json"

# One after the other, on a cluster of three. Those that change something are run once, with JSON;
# the others (=) in each form. PORT is that of a daemon that waits; nothing listens on NOBODY.
COMMANDS = """
dyn-put cart:1 milk
dyn-put --blind cart:2 milk
dyn-put --blind cart:2 bread
dyn-put --trace cart:3 eggs
=dyn-get cart:1
=dyn-get cart:2
=dyn-get nothing
=dyn-get --all cart:2
=dyn-get --stat cart:2
=dyn-get --replicas cart:2
=dyn-get --where cart:2
=dyn-get --trace cart:1
dyn-put cart:2 none
dyn-put --create cart:1 none
dyn-put --timeout 100ms --seed 127.0.0.1:NOBODY cart:1 none
dyn-merge cart:2 --with 'sort -u'
dyn-update cart:1 -- tr a-z A-Z
=dyn-keys
=dyn-keys --limit 1
dyn-del cart:3
dyn-del cart:3
dyn-del --if-present cart:3
=dyn-keys --tombstones
printf 'cart:1\\ncart:3\\n' | dyn-get --batch -
printf '{"key":"batch","value":"x"}\\n{"no":1}\\n' | dyn-put --batch -
dyn-dump -o all.dump
dyn-load all.dump
=dyn-load --dry-run all.dump
=dyn-merkle-diff n1 n2
=dyn-merkle-diff n1 n2 --summary
dyn-merkle-diff n1 --save n1.tree
dyn-put later x
=dyn-merkle-diff @all.dump
=dyn-merkle-diff @all.dump --values
=dyn-merkle-diff @n1.tree
=dyn-ring status
=dyn-ring check
=dyn-ring show
=dyn-ring show --node n1
=dyn-ring show --partition 1
=dyn-ring where cart:1
=dyn-ring members
=dyn-ring rtt
=dyn-ring history
=dyn-ring diff 1 2
=dyn-ring plan
dyn-ring join 127.0.0.1:PORT
=dyn-ring plan
=dyn-ring plan --rate 1MiB
=dyn-ring status
dyn-ring commit --plan p-00000000
dyn-ring discard
dyn-ring rebalance
dyn-ring set n1 --zone attic
dyn-ring save ring.saved
=dyn-ring plan --simulate ring.saved --join n9
dyn-ring commit --wait
dyn-ring wait
=dyn-ring transfers
dyn-ring leave nobody
dyn-ring remove n1
=dyn-ring throttle 4MiB
=dyn-ring throttle auto
dyn-ring drain n1
dyn-ring undrain n1
dyn-repair run
=dyn-repair run --dry-run
dyn-repair run --scope key=cart:1
=dyn-repair list
=dyn-repair status
=dyn-repair status --partitions
=dyn-repair gc
=dyn-repair hints list
dyn-repair hints flush
dyn-repair scrub
dyn-repair rebuild-tree
=dyn-stats 'hints.*'
=dyn-stats --all 'partitions.*'
dyn-bench run --keys 10 --for 1s --clients 2
dyn-bench run --keys 10 --for 1s --clients 2 --slo 'p99<1us'
=dyn-cluster list
=dyn-cluster env
dyn-cluster kill n3
=dyn-cluster list
=dyn-ring status
=dyn-ring check
dyn-cluster restart n3
""".strip().splitlines()


def merged(one, other):
    """The fields of both: some entries of a list lack what others have."""
    if isinstance(one, dict) and isinstance(other, dict):
        return {name: merged(one.get(name, "null"), other.get(name, "null"))
                for name in [*one, *(name for name in other if name not in one)]}
    if isinstance(one, list) and isinstance(other, list) and one and other:
        return [merged(one[0], other[0])]
    return other if one in ("null", []) else one


def shape_of(value):
    """The fields of a JSON value, with the types of what is in them."""
    if isinstance(value, dict):
        return {name: shape_of(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [functools.reduce(merged, map(shape_of, value))] if value else []
    kinds = {bool: "switch", int: "number", float: "number", str: "text"}
    return kinds.get(type(value), "null")


def json_lines_of(text):
    """The fields of all lines that are JSON, whichever of them has one."""
    objects = []
    for line in [text, *text.splitlines()]:
        try:
            objects.append(json.loads(line))
        except ValueError:
            continue
    return shape_of(objects)


def lacks(now, before, path=""):
    """What was there before and is not now, or is of another type."""
    if "null" in (now, before) or before == [] or now == []:
        return
    if isinstance(before, dict) and isinstance(now, dict):
        for name, inner in before.items():
            if name in now:
                yield from lacks(now[name], inner, f"{path}.{name}")
            else:
                yield f"{path}.{name} is missing"
    elif isinstance(before, list) and isinstance(now, list):
        yield from lacks(now[0], before[0], f"{path}[]")
    elif now != before:
        yield f"{path} is {now} and was {before}"


def begins(now, before):
    """Columns are added behind the others only."""
    if isinstance(before, list):
        return now is not None and now[:len(before)] == before
    return before is None or (now is not None and now >= before)


class Outputs(Tools):
    daemon_options = ("--partitions", "8", "--durability", "os")

    def look_at(self, command, waiting):
        """Exit code, JSON fields, columns and titles of a command."""
        found = {}
        command = command.replace("PORT", waiting).replace("NOBODY", str(self.nobody))
        for form in ("json", "human", "tsv") if command.startswith("=") else ("json",):
            before, *after = command.lstrip("=").split(" -- ")
            done = self.shell(" -- ".join([f"{before} --format {form}", *after]))
            out = done.stdout.decode("utf-8", "replace")
            found.setdefault("exit", done.returncode)
            if done.returncode:
                print(command, out, done.stderr.decode(), sep="\n")
            # A form that the command does not have.
            if done.returncode == 2 and b"--format" in done.stderr:
                continue
            if form == "json":
                found["out"] = json_lines_of(out)
                found["errors"] = json_lines_of(done.stderr.decode())
            elif form == "tsv":
                found["columns"] = out.partition("\n")[0].count("\t") + 1
            elif titles := re.search(r"^[A-Z][A-Z0-9_ ]+$", out, re.MULTILINE):
                found["titles"] = re.split(r"  +", titles.group().strip())
        return found

    def test_keep_what_was_released(self):
        self.nobody = free_base_port(1)
        waiting = self.ok("dyn-cluster", "add").decode().strip().rpartition(":")[2]
        # The same again sees what has changed since.
        now = {f"{COMMANDS[:place].count(command) + 1}. {command}": self.look_at(command, waiting)
               for place, command in enumerate(COMMANDS)}
        if UPDATE:
            OUTPUTS.write_text(json.dumps(now, indent=1) + "\n")
        released = json.loads(OUTPUTS.read_text())
        self.assertEqual(list(now), list(released))
        wrong = []
        for command, before in released.items():
            today = now[command]
            wrong += [f"{command}: exit {today['exit']}, was {before['exit']}"
                      ] * (today["exit"] != before["exit"])
            for stream in ("out", "errors"):
                wrong += [f"{command}: {stream}{one}"
                          for one in lacks(today[stream], before[stream])]
            for what in ("columns", "titles"):
                if not begins(today.get(what), before.get(what)):
                    wrong.append(f"{command}: {today.get(what)}, was {before[what]}")
        self.assertEqual(wrong, [], "\n".join(wrong))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)

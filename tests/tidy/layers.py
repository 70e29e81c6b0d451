#!/usr/bin/env python3
"""Holds every #include to the arrows between the layers.

    usage: layers.py SOURCE_DIRECTORY

Each folder of libdynamo, daemon and cli is a layer; its files may include their own folder and those
that its arrows reach. Files must not include each other in circles, and each outside library is
known to a few files only.
"""
import collections
import fnmatch
import pathlib
import re
import sys

MAX_FILES = 35

# Each folder, and those that it may include beside itself, directly or through them.
LAYERS = {
    "libdynamo/include": [],
    "libdynamo/include/dynamo": [],
    "libdynamo/text": ["libdynamo/include/dynamo"],
    "libdynamo/os": ["libdynamo/include/dynamo"],
    "libdynamo/async": ["libdynamo/os"],
    "libdynamo/bulk": ["libdynamo/text"],
    "libdynamo/base": ["libdynamo/include/dynamo", "libdynamo/text"],
    "libdynamo/version": ["libdynamo/base"],
    "libdynamo/ring": ["libdynamo/base"],
    "libdynamo/keys": ["libdynamo/base", "libdynamo/os"],
    "libdynamo/wire": ["libdynamo/version", "libdynamo/ring"],
    "libdynamo/loss": ["libdynamo/wire"],
    "libdynamo/watch": ["libdynamo/wire"],
    "libdynamo/archive": ["libdynamo/wire"],
    "libdynamo/client/session": ["libdynamo/wire"],
    "libdynamo/client/channel": ["libdynamo/wire", "libdynamo/os"],
    "libdynamo/client": ["libdynamo/client/session", "libdynamo/client/channel", "libdynamo/watch",
                         "libdynamo/async", "libdynamo/bulk"],
    "libdynamo/admin": ["libdynamo/client"],
    "libdynamo/recipes": ["libdynamo/bulk", "libdynamo/async"],
    "libdynamo/health": ["libdynamo/text", "libdynamo/os"],
    "libdynamo/plan": ["libdynamo/recipes"],
    "libdynamo/transfers": ["libdynamo/text", "libdynamo/os"],
    "libdynamo/stop": ["libdynamo/recipes"],
    "libdynamo/c": ["libdynamo/include", "libdynamo/recipes"],
    "libdynamo/examples": [],

    "daemon/fs": ["libdynamo/base", "libdynamo/os"],
    "daemon/storage": ["libdynamo/base"],
    "daemon/storage/buffer": ["daemon/storage"],
    "daemon/storage/format": ["daemon/storage", "daemon/fs"],
    "daemon/storage/salvage": ["daemon/storage/format"],
    "daemon/storage/bdb/hooks": ["daemon/storage/salvage"],
    "daemon/storage/bdb": ["daemon/storage/bdb/hooks"],
    "daemon/storage/rocks/files": ["daemon/storage/salvage"],
    "daemon/storage/rocks": ["daemon/storage/rocks/files"],
    "daemon/storage/rocks/salvage": ["daemon/storage/rocks"],
    "daemon/node/runtime": ["daemon/storage", "libdynamo/loss"],
    "daemon/node/index": ["daemon/node/runtime"],
    "daemon/node/expiry": ["daemon/node/runtime"],
    "daemon/node/local": ["daemon/node/index", "daemon/node/expiry"],
    "daemon/node/registers": ["daemon/node/local"],
    "daemon/node/intent": ["daemon/node/runtime"],
    "daemon/node/backlog": ["daemon/node/runtime"],
    "daemon/node/services": ["daemon/node/registers", "daemon/node/backlog"],
    "daemon/node/admission": ["daemon/node/services"],
    "daemon/node/coordination": ["daemon/node/admission", "daemon/node/intent"],
    "daemon/node/membership": ["daemon/node/runtime"],
    "daemon/node/runs": ["daemon/node/local"],
    "daemon/node/comparison": ["daemon/node/runs"],
    "daemon/node/hints": ["daemon/node/local", "daemon/node/backlog"],
    "daemon/node/downgrade": ["daemon/node/local"],
    "daemon/node/moves": ["daemon/node/comparison", "daemon/node/registers"],
    "daemon/node/gc": ["daemon/node/comparison"],
    "daemon/node/recovery": ["daemon/node/moves", "daemon/node/gc"],
    "daemon/node/anti_entropy": ["daemon/node/recovery"],
    "daemon/node/watches": ["daemon/node/coordination"],
    "daemon/node/shards": ["daemon/node/coordination", "daemon/node/hints", "daemon/node/recovery"],
    "daemon/node/answers": ["daemon/node/shards", "daemon/node/membership",
                            "daemon/node/anti_entropy"],
    "daemon/node": ["daemon/node/watches", "daemon/node/answers"],
    "daemon/salvage": ["daemon/node/local", "daemon/storage/salvage"],
    "daemon/shell/process": ["daemon/node/runtime", "daemon/fs"],
    "daemon/shell/auth": ["daemon/node/runtime", "daemon/fs"],
    "daemon/shell/data_dir": ["daemon/shell/process", "daemon/node/local", "daemon/storage/format"],
    "daemon/shell/transport": ["daemon/shell/auth", "daemon/shell/process"],
    "daemon/shell": ["daemon/shell/transport", "daemon/shell/data_dir", "daemon/node"],
    "daemon/config": ["daemon/shell"],
    "daemon": ["daemon/config", "daemon/node/downgrade"],

    "cli/common/io": ["libdynamo/recipes"],
    "cli/common/lists": ["cli/common/io"],
    "cli/common/args": ["cli/common/lists"],
    "cli/common/tool": ["cli/common/args"],
    "cli/common/kv": ["cli/common/tool"],
    "cli/common/bulk": ["cli/common/kv"],
    "cli/common/cluster": ["cli/common/bulk"],
    "cli/common/report": ["cli/common/cluster"],
    "cli/common/serve": ["cli/common/args"],
    "cli/common/dumps": ["cli/common/kv"],
}
# A tool that grew too long for one file has a folder, which knows no other tool's.
TOOLS = [f"cli/{name}" for name in
         "bench cluster diff dump get keys load put repair ring stats top watch".split()]
LAYERS |= {tool: ["cli/common/cluster", "cli/common/dumps"] for tool in TOOLS}
LAYERS |= {"cli/ring/view": ["cli/common/report"], "cli/ring": ["cli/ring/view", "cli/common/dumps"]}
LAYERS["cli/http"] = ["cli/common/report", "cli/common/serve"]
LAYERS["cli/redis/commands"] = ["cli/common/io"]
LAYERS["cli/redis/lua"] = ["cli/redis/commands"]
LAYERS["cli/redis"] = ["cli/redis/lua", "cli/common/serve"]
LAYERS["cli"] = [*TOOLS, "cli/http", "cli/redis"]

# Single files that see more than their folder: the one that chooses an engine, and the one that
# reads a data directory through a header that shows nothing of the daemon.
DOORS = {
    "daemon/storage/rocks/module.cc": ["daemon/storage/rocks/salvage/rebuild.h"],
    "daemon/storage/open.cc": ["daemon/storage/buffer/*", "daemon/storage/bdb/*", "daemon/fs/*",
                               "daemon/storage/format/format.h", "daemon/storage/salvage/rocks_module.h"],
    "cli/repair/salvage.cc": ["daemon/salvage/directory.h"],
}
# These headers show no more than the installed ones, but are no part of the library's interface.
DOORS |= {f"cli/load/{name}": ["libdynamo/archive/load_*.h"]
          for name in ("earlier_loads.h", "fencing_tokens.cc", "record_loader.h", "settings.cc")}
DOORS["cli/load/record_loader.h"].append("libdynamo/admin/run_merger.h")
DOORS["libdynamo/recipes/key_copier.cc"] = ["libdynamo/archive/load_step.h"]
DOORS["libdynamo/stop/wipe.cc"] = ["libdynamo/loss/rule.h"]
DOORS["cli/dyn-dump.cc"] = ["libdynamo/admin/run_reader.h"]
DOORS["cli/dyn-keys.cc"] = ["libdynamo/admin/run_listing.h"]
DOORS |= {name: ["libdynamo/ring/rules.h"]
          for name in ("libdynamo/recipes/update.cc", "libdynamo/recipes/client_base.cc",
                       "libdynamo/recipes/copy_checks.cc",
                       "cli/common/kv/siblings_advice.cc", "cli/http/keys.cc", "cli/ring/rule_effects.cc")}
DOORS |= {f"cli/redis/{name}": ["libdynamo/base/check.h"]
          for name in ("batch.cc", "commands/reply.cc", "connection.cc", "database.h", "keyspace.cc",
                       "lua/library.cc", "lua/pattern.cc", "lua/replies.cc", "lua/sandbox.cc",
                       "lua/scripts.cc", "pipeline.cc")}
for name in ("common/serve/window.cc", "http/batch.cc", "http/connection.cc", "http/message.cc", "http/pages.cc",
             "redis/gateway.cc", "redis/keyspace.cc", "redis/pipeline.cc"):
    DOORS.setdefault(f"cli/{name}", []).append("libdynamo/base/overload.h")
DOORS["cli/redis/keyspace.cc"].append("libdynamo/ring/rules.h")
DOORS["cli/redis/lua/run.cc"] = ["libdynamo/base/quote.h"]

# Outside libraries, and the files that may know them.
LIBRARIES = {
    "zmq": ["daemon/shell/transport/*", "libdynamo/client/channel/*", "libdynamo/keys/*"],
    "sodium": ["daemon/shell/auth/*"],
    "msgpack": ["libdynamo/wire/codec*"],
    "db": ["daemon/storage/bdb/*", "daemon/storage/format/*"],
    "db_cxx": ["daemon/storage/bdb/*"],
    "rocksdb": ["daemon/storage/rocks/*"],
    "lz4": ["daemon/storage/rocks/files/*"],
    "CLI": ["cli/common/args/*"],
    "toml++": ["daemon/config/*"],
    "nlohmann": ["cli/*", "libdynamo/recipes/holder.*"],
    "http_parser": ["cli/http/*"],
    "event2": ["cli/common/serve/*", "cli/http/*", "cli/redis/connection.cc"],
    "lua": ["cli/redis/lua/*"],
    "sha1": ["cli/redis/lua/run.cc"],
    "fmt": ["cli/*", "daemon/config/*", "daemon/main.cc", "daemon/shell/*", "daemon/storage/*",
            "daemon/fs/*"],
    "md5": ["libdynamo/base/hash.cc"],
    "sha2": ["libdynamo/base/hash.cc"],
    "xxhash": ["libdynamo/base/hash.cc"],
    "xxh_x86dispatch": ["libdynamo/base/hash.cc"],
    "zlib": ["cli/common/dumps/unpacker*"],
}

# Files that know no header that reaches the outside world.
PURE = ["daemon/node/*", *(f"libdynamo/{name}/*" for name in
                           "include text base bulk version ring wire loss watch client/session".split())]
# The core sees the interface of storage, and no engine.
ENGINES = ["daemon/storage/memory.*", "daemon/storage/open.*"]
IMPURE = {"atomic", "barrier", "condition_variable", "ctime", "filesystem", "fstream", "future",
          "iostream", "latch", "mutex", "random", "semaphore", "shared_mutex", "stop_token",
          "thread", "cstdio"}
PURE_EXCEPT = {("libdynamo/base/check.cc", "cstdio"),  # says what was impossible, then aborts
               ("libdynamo/include/dynamo.h", "stddef.h"), ("libdynamo/include/dynamo.h", "stdint.h")}

INCLUDE = re.compile(r'^\s*#\s*include\s*(?:"([^"]+)"|<([^>]+)>)', re.MULTILINE)


def matches(path, patterns):
    return any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def layer_of(path):
    folder = path.rpartition("/")[0]
    return folder if folder in LAYERS else None


def reach(name):
    """The layer and all that its arrows lead to."""
    found, waiting = set(), [name]
    while waiting:
        layer = waiting.pop()
        if layer not in found:
            found.add(layer)
            waiting += LAYERS[layer]
    return found


class Check:
    def __init__(self, root):
        self.root = pathlib.Path(root)
        self.errors = []
        self.graph = {}

    def run(self):
        paths = sorted(str(path.relative_to(self.root)) for top in ("libdynamo", "daemon", "cli")
                       for path in (self.root / top).rglob("*")
                       if path.suffix in (".h", ".cc", ".hpp", ".cpp", ".c", ".hh"))
        for path in paths:
            self.graph[path] = []
            layer = layer_of(path)
            if layer is None:
                self.errors.append(f"{path}: belongs to no layer; name one in tests/tidy/layers.py")
                continue
            text = (self.root / path).read_text()
            for match in INCLUDE.finditer(text):
                line = text.count("\n", 0, match.start(1 if match[1] else 2)) + 1
                where = f"{path}:{line}"
                if match[1]:
                    self.check_own(where, path, layer, match[1])
                else:
                    self.check_outside(where, path, layer, match[2])
        self.check_circles()
        for folder, count in collections.Counter(map(layer_of, paths)).items():
            if count > MAX_FILES:
                self.errors.append(f"{folder}: {count} files; split it at {MAX_FILES}")
        return self.errors

    def check_own(self, where, path, layer, included):
        if included.startswith(("dynamo/", "dynamo.h")):
            target = "libdynamo/include/" + included
        else:
            target = included
        if not (self.root / target).is_file():
            self.errors.append(f'{where}: "{included}" is no file of ours; name it from the top')
            return
        self.graph[path].append(target)
        target_layer = layer_of(target)
        if matches(path, ["daemon/node/*"]) and matches(target, ENGINES):
            self.errors.append(f'{where}: the core must not include an engine ("{included}")')
        elif target_layer not in (None, *reach(layer)) and not matches(target, DOORS.get(path, [])):
            self.errors.append(f'{where}: {layer} must not include {target_layer} ("{included}")')

    def check_outside(self, where, path, layer, included):
        library = re.split(r"[/.]", included)[0]
        if included.startswith("toml++"):
            library = "toml++"
        if library in LIBRARIES:
            if not matches(path, LIBRARIES[library]):
                self.errors.append(f"{where}: <{included}> is known only to "
                                   + ", ".join(LIBRARIES[library]))
            return
        if not matches(path, PURE) or (path, included) in PURE_EXCEPT:
            return
        # A standard header has neither a folder nor an ending.
        if included in IMPURE or "/" in included or "." in included:
            self.errors.append(f"{where}: {layer} knows no clock, thread, file or socket, "
                               f"so it cannot include <{included}>")

    def check_circles(self):
        done, trail = set(), []

        def visit(path):
            if path in trail:
                self.errors.append("circle: " + " -> ".join(trail[trail.index(path):] + [path]))
                return
            if path in done:
                return
            trail.append(path)
            for target in self.graph.get(path, []):
                visit(target)
            trail.pop()
            done.add(path)

        for path in self.graph:
            visit(path)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    check = Check(sys.argv[1])
    errors = check.run()
    for error in errors:
        print(error)
    if not check.graph:
        sys.exit(f"{sys.argv[1]} holds no sources")
    print(f"{len(check.graph)} files, {len(errors)} wrong")
    sys.exit(1 if errors else 0)


if __name__ == "__main__":
    main()

"""The storage engine under test. ctest sets DYN_TEST_ENGINE to each name in engines.txt."""
import os
import pathlib
import re

ENGINES = pathlib.Path(__file__).with_name("engines.txt").read_text(encoding="ascii").split()
ENGINE = os.environ.get("DYN_TEST_ENGINE", ENGINES[0])

# Patterns of the files in a shard: records, the write-ahead log, and the list of the tables.
FILES = {
    "bdb": {"table": "objects-*.db", "log": "log.*", "catalog": "catalog.db"},
    "rocksdb": {"table": "*.sst", "log": "*.log", "catalog": "MANIFEST-*"},
}
TABLES, LOGS, CATALOG = (FILES[ENGINE][kind] for kind in ("table", "log", "catalog"))


def salvages_of(daemon):
    """The lines of its log and the quarantined files that show a salvage."""
    return [*re.findall(r"(?m)^.*(?:is rebuilt|salvaged rows).*", daemon.log()),
            *pathlib.Path(daemon.directory).rglob("*.damaged*")]


def only_for(engine):
    """Marks a test of a file that other engines lack. For them it is absent, not skipped."""
    assert engine in ENGINES, engine
    return lambda test: test if engine == ENGINE else None

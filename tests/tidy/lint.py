#!/usr/bin/env python3
"""Lints the files that are named, or all files, except those in lint_exempt.txt.

C++ goes to clang-tidy, shell to shellcheck, Python to pyflakes and, outside tests/, to
mypy --strict. A file that has passed is linted again only when one of its inputs changes.

Most of clang-tidy's time goes into headers, so it gets the sources of each unity file together.
That hides unused using declarations and missing includes. With --each, or with names, it gets each
source and header by itself.
"""
import argparse
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CLANG_TIDY = "clang-tidy-22"
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "dynamo/lint"
EXEMPT = Path("tests/tidy/lint_exempt.txt")
# SHA-256 of the first column of EXEMPT. It keeps the list from growing, without the git history.
EXEMPT_DIGEST = "8ec9d8ffc2ac2031a9f0667b5eb0294c8b9f34f8c108e29ced89812e2b373d4f"
LANGUAGES = {".cc": "c++", ".cpp": "c++", ".h": "header", ".hpp": "header",
             ".py": "python", ".sh": "shell", ".bash": "shell"}


class Failure(Exception):
    """What a linter found, or why it could not run."""


def run(*command: str | Path) -> str:
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace")
    except FileNotFoundError:
        raise Failure(f"there is no {command[0]}; ./check --lint installs it") from None
    if done.returncode != 0:
        output = re.sub(r"(?m)^\d+ warnings? generated\.\n", "", done.stdout).strip()
        raise Failure(output or f"{command[0]} exited with {done.returncode}")
    return done.stdout


@functools.cache
def version(tool: str) -> str:
    return run(tool, "--version")


def language(path: Path) -> str | None:
    if path.suffix in LANGUAGES:
        return LANGUAGES[path.suffix]
    with path.open("rb") as file:
        shebang = re.match(rb"#!.*\b(?:(python)[\d.]*|(?:ba|da|k)?sh)\b", file.readline(200))
    return ("python" if shebang[1] else "shell") if shebang else None


def tree() -> Iterator[Path]:
    """Does not ask git, so that a tarball works too."""
    for folder, folders, names in os.walk("."):
        folders[:] = [name for name in folders if name not in (".git", "node_modules")
                      and not (folder == "." and name.startswith("build"))
                      and not Path(folder, name, "CMakeCache.txt").exists()]
        yield from filter(Path.is_file, (Path(folder, name) for name in names))


def exempt_files() -> set[Path]:
    rows = [line.split() for line in EXEMPT.read_text().splitlines() if line and line[0] != "#"]
    first_column = "".join(row[0] + "\n" for row in rows)
    if hashlib.sha256(first_column.encode()).hexdigest() != EXEMPT_DIGEST:
        raise Failure(f"{EXEMPT}: the first column has changed; only the second one may")
    paths = {Path(row[-1]) for row in rows if row[-1] != "-"}
    if gone := sorted(path for path in paths if not path.is_file()):
        raise Failure("\n".join(f"{EXEMPT}: {path} is gone; put its new path or - in the second "
                                "column" for path in gone))
    return paths


@dataclass
class Unit:
    """Source files that the build compiles as one."""
    sources: list[Path]
    command: list[str]  # the compiler and its flags


def compiled_units(build: Path) -> list[Unit]:
    run("cmake", "-S", ".", "-B", build, "-G", "Ninja", "-DCMAKE_UNITY_BUILD=ON")
    # Asked for a generated header, ninja would first compile the libraries that its target links.
    for target in run("ninja", "-C", build, "-t", "targets", "rule", "CUSTOM_COMMAND").split("\n"):
        if target.endswith((".inc", ".h")) and not os.path.isabs(target):
            run("sh", "-c", run("ninja", "-C", build, "-t", "commands", "-s", target))
    units = []
    seen: set[Path] = set()  # the simulator compiles many sources a second time
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words, file = shlex.split(entry["command"]), Path(entry["file"])
        names = [entry["file"]]
        if file.parent.name == "Unity":
            names = re.findall(r'#include "(.*)"', file.read_text())
        paths = [Path(name).resolve() for name in names]
        sources = [path.relative_to(ROOT) for path in paths if path not in seen
                   and path.is_relative_to(ROOT) and not path.is_relative_to(build)]
        seen.update(paths)
        units.append(Unit(sources, words[:words.index("-o")]))
    return units


class Linter:
    def __init__(self, build: Path, files: list[Path], exempt: set[Path], with_cpp: bool) -> None:
        self.build = build
        self.files = files
        self.exempt = exempt
        self.configs = [path for path in files if path.name == ".clang-tidy"]
        self.units = compiled_units(build) if with_cpp else []
        self.flags = {source: unit.command for unit in self.units for source in unit.sources}
        self.covered: set[Path] = set()  # the files that clang-tidy has seen
        PASSED.mkdir(parents=True, exist_ok=True)

    def cached(self, command: list[str], inputs: list[Path]) -> bool:
        """Runs a linter, unless it has passed on the same inputs, in any clone. Returns whether it ran."""
        def stamp() -> Path:
            contents = [(str(path), hashlib.sha256(path.read_bytes()).digest()) for path in inputs]
            key = repr((version(command[0]), command, contents)).replace(str(ROOT), ".")
            return PASSED / hashlib.sha256(key.encode()).hexdigest()

        before = stamp()
        if before.exists():
            return False
        run(*command)
        if stamp() == before:  # a file may be saved while the linter runs
            before.touch()
        return True

    def write_unity_files(self) -> list[Path]:
        """Writes each unit without its exempt sources. The largest comes first."""
        mirror = self.build / "units"
        shutil.rmtree(mirror, ignore_errors=True)
        # clang-tidy looks for its configuration above the file that it is given.
        for config in self.configs:
            (mirror / config).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(config, mirror / config)
        written = []
        for unit in self.units:
            sources = [source for source in unit.sources if source not in self.exempt]
            if not sources:
                continue
            path = mirror / sources[0].with_suffix(".unity.cc")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("".join(f"#include <{source}>  // NOLINT(bugprone-suspicious-include)\n"
                                    for source in sources))
            self.flags[path] = [*unit.command, f"-I{ROOT}"]
            written.append(path)
        return sorted(written, key=lambda path: -path.stat().st_size)

    def flags_of(self, path: Path) -> list[str]:
        source = path
        if language(path) == "header":
            # The flags of the nearest source, preferably of one that includes the header. The
            # quote tells it from a system header of the same name.
            source = max(self.flags, key=lambda other: (
                other.is_file() and f'/{path.name}"'.encode() in other.read_bytes(),
                len(os.path.commonprefix([other.parts, path.parts]))))
        if source not in self.flags:
            raise Failure(f"{path}: no CMake target compiles this file")
        return [*self.flags[source], "-xc++"]

    def clang_tidy(self, path: Path) -> bool:
        compiler, *flags = self.flags_of(path)
        rule = run(compiler, *flags, "-w", "-M", "-MT", "x", path).replace("\\\n", " ")
        inputs = [Path(os.path.abspath(name)) for name in shlex.split(rule)[1:]]
        # Some findings in a template show only in the file that instantiates it.
        ours = {ROOT / other for other in self.files if other not in self.exempt}
        reported = [other.relative_to(ROOT) for other in inputs if other in ours]
        self.covered.update(reported)
        pattern = "|".join(re.escape(str(other)) for other in reported)
        return self.cached([CLANG_TIDY, "--quiet", f"--header-filter=/({pattern})$",
                            str(path), "--", *flags], inputs + self.configs)

    def kin(self, path: Path) -> list[Path]:
        """All that a script may source or import."""
        return [other for other in self.files if language(other) == language(path)]

    def shellcheck(self, path: Path) -> bool:
        return self.cached(["shellcheck", "--norc", "--external-sources", "--format=gcc",
                            "--source-path=SCRIPTDIR", str(path)], [path, *self.kin(path)])

    def pyflakes(self, path: Path) -> bool:
        return self.cached(["pyflakes3", str(path)], [path])

    def mypy(self, path: Path) -> bool:
        return self.cached(["mypy", "--strict", "--config-file=", "--follow-imports=silent",
                            f"--cache-dir={self.build / 'mypy' / path}", str(path)],
                           [path, *self.kin(path)])

    def checks(self, path: Path) -> list[Callable[[Path], bool]]:
        if language(path) == "python":
            return [self.pyflakes] if path.parts[0] == "tests" else [self.pyflakes, self.mypy]
        return [self.shellcheck] if language(path) == "shell" else [self.clang_tidy]


def outcome(check: Callable[[Path], bool], path: Path) -> str:
    try:
        return "passed" if check(path) else "cached"
    except Failure as failure:
        print(f"{check.__name__} fails on {path}:\n{failure}\n", flush=True)
        return "failed"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE")
    parser.add_argument("--build", type=Path, default=ROOT / "build", metavar="DIR",
                        help="the flags come from a build in DIR/lint (default: build)")
    parser.add_argument("--each", action="store_true", help="lint each C++ file by itself")
    parser.add_argument("--no-exempt", action="store_true", help="lint exempt files too")
    options = parser.parse_args()
    build = options.build.resolve() / "lint"
    named = [path.resolve() for path in options.files]
    for path in named:
        if not path.is_file() or not path.is_relative_to(ROOT):
            parser.error(f"{path} is no file of the project")
    os.chdir(ROOT)
    os.environ["MYPYPATH"] = "libdynamo/python"  # for the examples

    files = sorted(tree())
    exempt = set() if options.no_exempt else exempt_files()
    code = [path for path in [path.relative_to(ROOT) for path in named] or files if language(path)]
    paths = [path for path in code if path not in exempt]
    with_cpp = any(language(path) in ("c++", "header") for path in paths)
    linter = Linter(build, files, exempt, with_cpp)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        unity_files = [] if named or options.each else linter.write_unity_files()
        outcomes = list(pool.map(lambda path: outcome(linter.clang_tidy, path), unity_files))
        jobs = [(check, path) for path in paths if path not in linter.covered
                for check in linter.checks(path)]
        outcomes += pool.map(lambda job: outcome(*job), jobs)
    counts = ", ".join(f"{outcomes.count(word)} {word}" for word in ("passed", "cached", "failed"))
    print(f"lint: {len(paths)} files, {len(code) - len(paths)} more exempt; checks: {counts}")
    return 1 if "failed" in outcomes else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(str(failure))

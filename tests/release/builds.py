"""The programs of an earlier commit, built once and kept outside the checkout."""
import os
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "dynamo"
# The releases were written for the compiler of Debian 12.
OPTIONS = ("-G", "Ninja", "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DCMAKE_CXX_COMPILER=g++-12",
           "-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O0 -DNDEBUG", "-DDYNAMO_TESTS=OFF", "-Wno-author",
           "-DCMAKE_CXX_COMPILER_LAUNCHER=")  # the programs are kept, so ccache need not keep the objects


class NoHistory(Exception):
    """This checkout does not have the commit."""


def programs_of(commit):
    """The folder with dynamod and the tools of a commit."""
    place = CACHE / commit
    if not place.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=f"{commit}-", dir=CACHE) as scratch:
            built = build(commit, pathlib.Path(scratch))
            if not place.exists():  # another run may have been faster
                built.rename(place)
    return place


def releases_from_arguments(usage):
    """Today's programs and the earlier ones. Takes BIN and COMMIT, and leaves the rest to unittest."""
    if len(sys.argv) < 3:
        sys.exit(usage)
    today = pathlib.Path(sys.argv.pop(1)).resolve()
    try:
        return today, programs_of(sys.argv.pop(1))
    except NoHistory as missing:
        print(f"skipped: {missing}")
        sys.exit(77)


def unpack(commit, folder):
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=False)
    if archive.returncode != 0:
        raise NoHistory(archive.stderr.decode().strip())
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)


def build(commit, scratch):
    sources, folder = scratch / "sources", scratch / "build"
    sources.mkdir()
    unpack(commit, sources)
    print(f"building the programs of {commit}, which {CACHE} then keeps", flush=True)
    for words in (["cmake", "-S", sources, "-B", folder, *OPTIONS],
                  ["cmake", "--build", folder, "--target", "daemon_and_tools"]):
        done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{commit} cannot be built:\n{done.stdout[-3000:]}")
    return folder / "bin"

"""Builds the wheel (PEP 517) with the standard library and CMake alone, so that pip needs no network.

With $DYNAMO_LIBRARY it takes that libdynamo.so instead of compiling one.
"""
import base64
import contextlib
import hashlib
import os
import re
import shutil
import subprocess
import sysconfig
import tempfile
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PACKAGES = "make pkg-config libzmq3-dev libmsgpack-cxx-dev libxxhash-dev libmd-dev nlohmann-json3-dev"


class UnsupportedOperation(Exception):
    """The name is that of PEP 517."""


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("the source of this package is the whole repository")


def announce(text: str) -> None:
    """pip shows the output of a build only with -v, so this goes to the terminal too."""
    print(text, flush=True)
    with contextlib.suppress(OSError), open("/dev/tty", "w") as terminal:
        print(f"\n  {text}", file=terminal)


def library() -> bytes:
    if given := os.environ.get("DYNAMO_LIBRARY"):
        return Path(given).read_bytes()
    advice = f"cannot build libdynamo; it needs GCC 16, CMake 4.4, and on Debian: apt-get install {PACKAGES}"
    if not shutil.which("cmake"):
        raise SystemExit(advice)
    with tempfile.TemporaryDirectory() as build:
        jobs = str(len(os.sched_getaffinity(0)))
        announce("compiling libdynamo, which takes about three minutes on two cores")
        for words in (["-S", str(ROOT), "-B", build, "-DDYNAMO_LIBRARY_ONLY=ON",
                       "-DCMAKE_SHARED_LINKER_FLAGS=-s"],
                      ["--build", build, "--target", "dynamo_shared", "--parallel", jobs]):
            if subprocess.run(["cmake", *words]).returncode != 0:
                raise SystemExit(advice)
        return Path(build, "libdynamo/libdynamo.so").read_bytes()


def record_of(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
    return f"{name},sha256={digest},{len(content)}\n"


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: str | None = None) -> str:
    [version] = re.findall(r"project\(dynamo VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())
    tag = "py3-none-" + re.sub(r"[-.]", "_", sysconfig.get_platform())
    info = f"libdynamo-{version}.dist-info"
    files = {f"dynamo/{path.name}": path.read_bytes()
             for path in sorted((HERE / "dynamo").iterdir()) if path.is_file()}
    files["dynamo/libdynamo.so"] = library()
    files[f"{info}/LICENSE"] = (ROOT / "LICENSE").read_bytes()
    files[f"{info}/METADATA"] = (
        f"Metadata-Version: 2.1\nName: libdynamo\nVersion: {version}\n"
        "Summary: Client of the Dynamo key-value store\nLicense: Apache-2.0\n"
        "Requires-Python: >=3.10\n").encode()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    records = "".join(record_of(name, content) for name, content in files.items())
    files[f"{info}/RECORD"] = f"{records}{info}/RECORD,,\n".encode()
    wheel = f"libdynamo-{version}-{tag}.whl"
    with zipfile.ZipFile(Path(wheel_directory, wheel), "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel

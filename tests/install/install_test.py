#!/usr/bin/env python3
"""What `cmake --install` leaves, used from outside the checkout.

    usage: install_test.py BUILD CMAKE COMPILER [FLAG...]
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

from project import make_project  # noqa: E402
from support import clean_environment, free_base_port  # noqa: E402

if len(sys.argv) < 4:
    sys.exit(__doc__)
BUILD, CMAKE, COMPILER = sys.argv[1:4]
FLAGS = " ".join(sys.argv[4:])


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.scratch = pathlib.Path(tempfile.mkdtemp(prefix="dyn-install-"))
        cls.addClassCleanup(shutil.rmtree, cls.scratch, ignore_errors=True)
        # Nobody has more on the PATH who has just installed something in a place of their own.
        cls.environment = clean_environment(inherited={}, PATH="/usr/local/bin:/usr/bin:/bin",
                                            HOME=str(cls.scratch), TMPDIR=str(cls.scratch))
        # ./quickstart, or `cmake --build --target dyn-get`, leaves some of it unbuilt.
        pathlib.Path(BUILD, "libdynamo/libdynamo.a").unlink(missing_ok=True)
        cls.run_ok(CMAKE, "--install", BUILD, "--prefix", cls.scratch / "first",
                   env=dict(os.environ))
        # It may be moved, as packages are.
        cls.prefix = cls.scratch / "prefix"
        (cls.scratch / "first").rename(cls.prefix)

    @classmethod
    def run_ok(cls, *words, env=None):
        done = subprocess.run([str(word) for word in words], env=env or cls.environment,
                              cwd=cls.scratch, capture_output=True, text=True, timeout=1000)
        if done.returncode != 0:
            raise AssertionError(f"{words}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def start_cluster(self):
        """A node of the installed daemon, started by the installed dyn-cluster; its address."""
        tool = [self.prefix / "bin/dyn-cluster", "--dir", self.scratch / "cluster"]
        port = free_base_port(1)
        self.addCleanup(self.run_ok, *tool, "clean")
        self.run_ok(*tool, "start", "--nodes", "1", "--base-port", port, "--wait", "120s")
        return f"127.0.0.1:{port}"

    def test_tools_find_the_daemon_and_programs_the_library(self):
        address = self.start_cluster()
        self.environment["DYN_SEEDS"] = address
        self.run_ok(self.prefix / "bin/dyn-put", "key", "value")
        self.assertEqual(self.run_ok(self.prefix / "bin/dyn-get", "key"), "value")

        project = self.scratch / "project"
        make_project(project, (self.prefix / "share/man/man3/libdynamo.3").read_text())
        self.run_ok(CMAKE, "-S", project, "-B", project / "build",
                    f"-DCMAKE_PREFIX_PATH={self.prefix}", f"-DCMAKE_CXX_COMPILER={COMPILER}",
                    f"-DCMAKE_CXX_FLAGS={FLAGS}")
        self.run_ok(CMAKE, "--build", project / "build")
        self.assertEqual(self.run_ok(project / "build/user", address), "hello\n")

        [found] = self.prefix.glob("**/dynamo.pc")
        self.environment["PKG_CONFIG_PATH"] = str(found.parent)
        flags = self.run_ok("pkg-config", "--cflags", "--libs", "dynamo").split()
        self.run_ok(COMPILER, *FLAGS.split(), project / "user.cc", *flags, "-o", project / "user")
        self.assertEqual(self.run_ok(project / "user", address), "hello\n")

    @unittest.skipIf(FLAGS, "Python cannot load a library that needs a sanitizer's runtime")
    def test_python_finds_the_package_and_the_package_the_library(self):
        staged = self.scratch / "local"
        self.run_ok(CMAKE, "--install", BUILD, "--prefix", "/usr/local",
                    env=dict(self.environment, DESTDIR=str(staged)))
        searched = self.run_ok("python3", "-c", "import sys; print(*sys.path)").split()
        address = self.start_cluster()
        for path in (":".join(f"{staged}{folder}" for folder in searched), f"{self.prefix}/lib/python3/dist-packages"):
            self.assertEqual(self.run_ok("python3", "-c", "import dynamo; print(dynamo.Client().value('absent'))",
                                         env=dict(self.environment, PYTHONPATH=path, DYN_SEEDS=address)), "None\n")

    def test_pages_and_the_license_are_there(self):
        source = HERE.parent.parent
        pages = {page.name for page in (source / "man").glob("*.[1-8]")}
        installed = {page.name: page.parent.name
                     for page in (self.prefix / "share/man").glob("man*/*")}
        self.assertEqual(installed, {page: f"man{page[-1]}" for page in pages})
        self.assertEqual((self.prefix / "share/doc/dynamo/LICENSE").read_text(),
                         (source / "LICENSE").read_text())

    def install_completions(self, prefix):
        staged = self.scratch / "staged"
        self.run_ok(CMAKE, "--install", BUILD, "--prefix", prefix, "--component", "completions",
                    env=dict(os.environ, DESTDIR=str(staged)))
        return staged

    def test_completions_are_where_shells_look(self):
        tools = sorted(tool.name for tool in (self.prefix / "bin").iterdir())
        share = self.prefix / "share"
        self.assertEqual(sorted(os.listdir(share / "bash-completion/completions")), tools)
        self.assertEqual(sorted(os.listdir(share / "fish/vendor_completions.d")),
                         sorted(f"{tool}.fish" for tool in tools))
        places = {"/usr": "/usr/share/zsh/vendor-completions",
                  "/usr/local": "/usr/local/share/zsh/site-functions"}
        for prefix, place in places.items():
            staged = self.install_completions(prefix)
            self.assertEqual([str(found.parent) for found in staged.glob("usr/**/_dyn")],
                             [f"{staged}{place}"])
            shutil.rmtree(staged)
        if not shutil.which("zsh", path=self.environment["PATH"]):
            self.skipTest("no zsh")
        self.assertLessEqual(set(places.values()),
                             set(self.run_ok("zsh", "-f", "-c", "print -l $fpath").split()))
        # As a login in which the prefix is one of the system's.
        script = (f"fpath=({share}/zsh/site-functions $fpath); autoload -U compinit; "
                  "compinit -u -D; print $_comps[dyn-get]")
        self.assertEqual(self.run_ok("zsh", "-f", "-c", script), "_dyn\n")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)

#!/usr/bin/env python3
"""Programs in C++, C and Python: the code of the manual, the examples, and the library's interface.

    usage: programs_test.py BIN [TEST...]
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/cli"))

from harness import BIN, Tools, free_base_port  # noqa: E402

BUILD = BIN.parent
LIBRARY = BUILD / "libdynamo/libdynamo.so"
INCLUDE = ROOT / "libdynamo/include"
LINK = [f"-I{INCLUDE}", str(LIBRARY), f"-Wl,-rpath,{LIBRARY.parent}", "-Wall", "-Werror"]
PYTHON_PRINTS = ("b'anna'\nb'bob' True\nb'eve' False\n"
                 "b'milk,tea'\nb'milk,tea,jam'\n5\n[b'job:1']\nb'job:1'\n100\n")


def code_in(page):
    blocks = re.findall(r"^\.Bd -literal.*?\n(.*?)^\.Ed", (ROOT / "man" / page).read_text(), re.S | re.M)
    return [block.replace("\\e", "\\") for block in blocks]


def python_program():
    first, *others = code_in("libdynamo-python.3")
    return "\n".join([first, "client = dynamo.Client()", *others])


class Programs(Tools):
    daemon_options = ("--partitions", "8", "--durability", "os")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.environment |= {"PYTHONPATH": str(ROOT / "libdynamo/python"), "DYNAMO_LIBRARY": str(LIBRARY),
                            "PYTHONDONTWRITEBYTECODE": "1"}
        cls.tool("dyn-ring", "prefix", "seat:", "--consistent").check_returncode()
        cls.shell("dyn-ring prefix session: --last-write-wins && dyn-ring commit --wait").check_returncode()

    def write(self, name, text):
        pathlib.Path(self.scratch, name).write_text(text)

    def reports_a_wrong_address(self, *words):
        address = f"127.0.0.1:{free_base_port(1)}"
        done = self.tool("env", f"DYN_SEEDS={address}", *(word.format(address) for word in words))
        self.assertGreater(done.returncode, 0)
        self.assertIn(f"{address} refused the connection", done.stderr.decode())
        return done.stderr.decode()


class Cpp(Programs):
    def test_the_library(self):
        given = [f"{name}={os.environ[name]}" for name in ("DYN_BURST", "GTEST_FILTER") if name in os.environ]
        if "-fsanitize=thread" in (BUILD / "build.ninja").read_text():
            given.append("GTEST_FILTER=-fork.*")  # it cannot start threads in the child
        done = self.tool("env", *given, BUILD / "tests/library_test", timeout=800)
        print(done.stdout.decode(), done.stderr.decode())
        self.assertEqual(done.returncode, 0)


class Manuals(Programs):
    nodes = 1

    def test_cpp(self):
        *pieces, whole = code_in("libdynamo.3")
        self.assertLess((ROOT / "man/libdynamo.3").read_text().count("\n"), 450)
        functions = ",\n".join(f"[](dynamo::Client* client) -> dynamo::Result<void> {{\n{piece}return {{}};}}"
                               for piece in pieces)
        self.write("pieces.cc", "#include <dynamo/lock.h>\n" + whole.replace(
            "int main(int argc, char** argv)", "int example(int argc, char** argv)").removesuffix("}\n") + f"""
            return 0; }}
            using namespace std::chrono_literals;
            int main(int argc, char** argv) {{
                if (argc > 1) return example(argc, argv);
                auto client = dynamo::Client::open(dynamo::options_from_environment().value());
                int failed = 0;
                for (const auto& piece : std::vector<dynamo::Result<void> (*)(dynamo::Client*)>{{{functions}}})
                    if (const auto done = piece(&*client); !done && ++failed)
                        std::cerr << done.error().message << std::endl;
                return failed;
            }}""")
        self.ok("g++", "-std=c++23", "pieces.cc", *LINK, "-o", "pieces")
        self.assertEqual(self.ok("./pieces"), b"session:7: anna\n")
        self.assertEqual(self.ok("dyn-get", "cart:7"), b"tea\n")
        self.assertEqual(self.ok("./pieces", self.environment["DYN_SEEDS"]), b"hello\n")
        self.assertEqual(self.reports_a_wrong_address("./pieces").count("\n"), len(pieces))
        self.reports_a_wrong_address("./pieces", "{}")

    def test_c(self):
        [program] = code_in("libdynamo-c.3")
        self.write("program.c", program)
        for compiler in (("gcc", "-std=c11"), ("g++", "-std=c++17", "-xc++")):
            self.ok(*compiler, "-pedantic", "program.c", "-xnone", *LINK, "-o", "program")
            self.assertEqual(self.ok("./program"), b"2 siblings\nmilk,tea\n")
            self.reports_a_wrong_address("./program")
            self.ok("dyn-del", "c")

    def test_c_with_calls_that_may_block(self):
        [program] = code_in("libdynamo-c.3")
        blocking = program.replace("= DYNAMO_BLIND;", "= DYNAMO_BLIND | DYNAMO_MAY_BLOCK; seen.flags = DYNAMO_MAY_BLOCK;")
        blocking = blocking.replace('dynamo_get(client, "c", 1, NULL)', 'dynamo_get(client, "c", 1, &seen)')
        self.assertEqual(blocking.count("&seen") + blocking.count("MAY_BLOCK"), 4)
        self.write("blocking.c", blocking)
        self.ok("gcc", "-std=c11", "blocking.c", *LINK, "-o", "blocking")
        self.assertEqual(self.ok("./blocking"), b"2 siblings\nmilk,tea\n")
        self.ok("dyn-del", "c")

    def test_python(self):
        self.write("program.py", python_program())
        self.assertEqual(self.ok(sys.executable, "program.py").decode(), PYTHON_PRINTS)
        self.reports_a_wrong_address(sys.executable, "program.py")


class AdminManual(Programs):
    def test_joins_a_node_and_drains_another(self):
        piece, program = code_in("libdynamo-admin.3")
        self.write("join.cc", program)
        self.write("drain.cc", f"""#include <dynamo/stop.h>
            #include <iostream>
            dynamo::Result<void> piece(dynamo::Admin* admin) {{\n{piece}return {{}};}}
            int main() {{
                auto admin = dynamo::Admin::open(dynamo::options_from_environment().value());
                const auto done = piece(&*admin);
                if (!done) std::cerr << done.error().message << std::endl;
                return done ? 0 : dynamo::exit_code_of(done.error().code);
            }}""")
        for name in ("join", "drain"):
            self.ok("g++", "-std=c++23", f"{name}.cc", *LINK, "-o", name)
        for number in range(20):
            self.ok("dyn-put", f"key:{number}", "value")
        address = self.ok("dyn-cluster", "add").decode().strip()

        self.ok("dyn-ring", "set", "n1", "--weight", "2")
        self.assertIn(b"other changes are staged", self.tool("./join", address).stderr)
        self.ok("dyn-ring", "discard")
        self.assertRegex(self.ok("./join", address).decode(), r"(?s)^6 copies move, about \d+ bytes\n.*ring \d+ is at rest\n$")
        self.assertEqual(self.ok("dyn-ring", "transfers"), b"")
        self.assertIn(address.encode(), self.ok("dyn-ring", "members"))
        self.assertEqual(self.tool("./join", address).returncode, 6, "it is a member already")
        self.reports_a_wrong_address("./join", address)

        self.assertRegex(self.ok("./drain"), rb"^6 partitions keep 2 copies\n$")
        self.assertIn(b"n2 is drained as well", self.tool("dyn-ring", "ok-to-stop", "n1").stdout)


class Carts(Programs):
    def test_keep_every_item_while_a_node_is_killed(self):
        programs = [[BUILD / "tests/cart"], [sys.executable, ROOT / "libdynamo/examples/cart.py"]] * 2
        items = [[f"{writer}-{number}" for number in range(400)] for writer in range(len(programs))]
        writers = [subprocess.Popen([*program, "anna", *its], env=self.environment, stdout=subprocess.DEVNULL)
                   for program, its in zip(programs, items)]
        self.eventually(lambda: self.ok(*programs[0], "anna"), "the first item")
        self.ok("dyn-cluster", "kill", "n1")
        self.assertEqual([writer.wait(300) for writer in writers], [0] * len(writers))
        for program in programs[:2]:
            self.assertEqual(self.ok(*program, "anna").decode().split(), sorted(sum(items, [])))


class Interface(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_in_scratch(self, *words, text=""):
        return subprocess.run(words, input=text, capture_output=True, text=True, cwd=self.scratch)

    def symbols(self, *words):
        return [line.split(" ", 2)[2] for line in self.run_in_scratch("nm", "-C", "--defined-only", *words)
                .stdout.splitlines() if re.match(r"\w+ [TWVDBR] ", line)]

    def stub(self, name, header):
        """A library whose debug information has all that the header declares."""
        functions = re.findall(r"^(?!typedef)\w.* (dynamo_\w+)\(", header, re.M)
        enums = re.findall(r"^typedef enum (\w+)", header, re.M)
        source = header + "".join(f"__typeof__({one})* has_{one};\n" for one in functions + enums)
        self.run_in_scratch("gcc", "-g", "-shared", "-w", "-xc", "-", "-o", name, text=source).check_returncode()
        return functions

    def test_of_c_is_the_released_one(self):
        header = (INCLUDE / "dynamo.h").read_text()
        released = self.stub("released", (ROOT / "tests/release/dynamo_1.h.txt").read_text())
        functions = self.stub("present", header)
        compared = self.run_in_scratch("abidiff", "--no-added-syms", "released", "present")
        self.assertEqual(compared.returncode, 0, compared.stdout)
        for old, new in (("uint16_t w;", "uint32_t w;"), ("DYNAMO_LOST = 54", "DYNAMO_LOST = 55"),
                         ("void dynamo_cancel(", "void dynamo_abort(")):
            self.stub("broken", header.replace(old, new))
            self.assertNotEqual(self.run_in_scratch("abidiff", "--no-added-syms", "released", "broken").returncode, 0)
        self.assertEqual({name for name in self.symbols("-D", LIBRARY) if name.startswith("dynamo_")},
                         {f"{name}@@DYNAMO_{1 if name in released else 2}" for name in functions})

    def test_of_c_has_the_codes_of_cpp(self):
        codes = re.findall(r"^    (\w+) = (\d+),", (INCLUDE / "dynamo/error.h").read_text(), re.M)
        self.assertGreater(len(codes), 20)
        for name, number in codes:
            self.assertIn(f"DYNAMO_{name.upper()} = {number},", (INCLUDE / "dynamo.h").read_text())

    def test_of_cpp_is_exported_and_nothing_else(self):
        headers = re.sub(r"//.*", "", "".join(path.read_text() for path in INCLUDE.glob("dynamo/*.h")))
        types = "|".join(re.findall(r"^(?:class|struct) (\w+) ", headers, re.M))
        functions = "|".join(re.findall(r"^[\w\[][^\n(;]* (\w+)\(", headers, re.M))
        public = re.compile(rf"dynamo::(?:({types})::(?:[~a-z]\w*|\1\(|Iterator::|Node::|Progress::)|(?:{functions})[(\[])")
        exported = {name.partition("@")[0] for name in self.symbols("-D", LIBRARY)}
        inner = [name for name in exported if not public.match(name)
                 and not re.match(r"dynamo_|(typeinfo|vtable).* for dynamo::\w+$", name)]
        self.assertEqual(inner, [])
        defined = [line.split(" ", 2)[2] for line in self.run_in_scratch(
            "nm", "-C", LIBRARY.with_suffix(".a")).stdout.splitlines() if re.match(r"\w+ T ", line)]
        self.assertEqual([name for name in defined if public.match(name) and name not in exported], [])

    def test_names_cpp23_to_an_older_compiler(self):
        said = self.run_in_scratch("g++", "-std=c++17", f"-I{INCLUDE}", "-fsyntax-only", "-xc++", "-",
                                   text="#include <dynamo/client.h>\n").stderr
        errors = re.findall(r"error: .*", said)
        self.assertEqual([("C++23" in error) for error in errors], [True, True], said)

    def test_of_python_installs_from_a_wheel(self):
        environment = ("env", f"DYNAMO_LIBRARY={LIBRARY}", "PYTHONDONTWRITEBYTECODE=1")
        done = self.run_in_scratch(*environment, sys.executable, "-m", "pip", "install", "--no-index",
                                   "--target", "site", ROOT / "libdynamo/python")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue((self.scratch / "site/dynamo/py.typed").exists())
        done = self.run_in_scratch("env", "PYTHONPATH=site", sys.executable, "-c", "import dynamo; dynamo.Client('a:b:c')")
        self.assertIn("bad seed", done.stderr)


class FromGit(Programs):
    """What is committed, built by the user's tools."""
    nodes = 1

    def builds(self, *words):
        done = self.tool("env", "-u", "DYNAMO_LIBRARY", "-u", "PYTHONPATH", *words, timeout=800)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout.decode()

    def test_cmake_builds_the_library_alone(self):
        self.write("user.cc", code_in("libdynamo.3")[-1])
        self.write("user.c", code_in("libdynamo-c.3")[0])
        self.write("CMakeLists.txt", f"""
            cmake_minimum_required(VERSION 4.4)
            project(user C CXX)
            include(FetchContent)
            FetchContent_Declare(dynamo GIT_REPOSITORY file://{ROOT} GIT_TAG main)
            FetchContent_MakeAvailable(dynamo)
            if(CMAKE_UNITY_BUILD OR CMAKE_BUILD_TYPE OR CMAKE_CXX_STANDARD OR TARGET dynamod)
                message(FATAL_ERROR "the parent was changed")
            endif()
            add_library(plugin SHARED user.cc)
            add_executable(user user.cc)
            add_executable(user_c user.c)
            target_link_libraries(plugin PRIVATE dynamo::dynamo)
            target_link_libraries(user PRIVATE dynamo::dynamo)
            target_link_libraries(user_c PRIVATE dynamo::c)""")
        self.builds("cmake", "-S", ".", "-B", "build", "-G", "Ninja")
        self.builds("cmake", "--build", "build")
        self.assertEqual(self.ok("build/user", self.environment["DYN_SEEDS"]), b"hello\n")
        self.assertEqual(self.ok("build/user_c"), b"2 siblings\nmilk,tea\n")

    def test_pip_needs_no_network(self):
        self.builds(sys.executable, "-m", "pip", "install", "--no-index", "--target", "site",
                    f"git+file://{ROOT}#subdirectory=libdynamo/python")
        self.assertEqual(self.builds("PYTHONPATH=site", sys.executable, "-c", python_program()), PYTHON_PRINTS)


if __name__ == "__main__":
    unittest.main(verbosity=2)

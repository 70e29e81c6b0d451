#!/usr/bin/env python3
"""daemon/node/answers/counter_names.cc lists exactly the counters that the daemon adds to."""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIST = ROOT / "daemon/node/answers/counter_names.cc"
NAME = re.compile(r'"([a-z_]+\.[a-z_.]+)"')
CALL = re.compile(r"[cC]ounters\w*(?:\(\))?\s*(?:\.|->)add\(([^;]*)\);")


def source(path):
    return (ROOT / path).read_text()


def computed_names():
    """The arguments that are no literals, and the names that they can have."""
    ops = re.findall(r"wire::(\w+)::op", source("daemon/node/intent/intent.cc").partition("WriteIntent::op()")[2])
    messages = source("libdynamo/wire/client_messages.h")
    return {
        "counter_of(shedding_.bottleneck)": re.findall(r'return "(overload\.\w+)"', source("daemon/node/admission/admission.cc")),
        'std::string(request.op()) + ".count"': [
            re.search(rf'(?s)struct {op}\b.*? op = "(\w+)"', messages)[1] + ".count" for op in ops],
        # The daemon takes these from the table of errors.
        '"errors." + std::string(name_of(error.code))': [],
    }


def counted(texts):
    computed = computed_names()
    names = set(NAME.findall(" ".join(re.findall(r"(?m)^ +add\(.*", source("daemon/node/runtime/counters.cc")))))
    for argument in (" ".join(call.split()) for text in texts for call in CALL.findall(text)):
        if argument in computed:
            names.update(computed[argument])
        elif "+" not in argument.split(",")[0] and NAME.search(argument):
            names.update(NAME.findall(argument))
        else:
            raise AssertionError(f"the name in add({argument}) is computed; say in computed_names() what it can be")
    return names


class Counters(unittest.TestCase):
    def test_the_list_has_every_counter_and_no_other(self):
        texts = [path.read_text() for path in (ROOT / "daemon").rglob("*") if path.suffix in (".cc", ".h")]
        self.assertEqual(counted(texts), set(NAME.findall(LIST.read_text().partition("namespace")[2])))

    def test_a_new_counter_is_noticed(self):
        self.assertEqual(counted(['runtime.counters.add(\n    a ? "new.one" : "new.other", 2);']) - counted([]),
                         {"new.one", "new.other"})
        with self.assertRaisesRegex(AssertionError, "computed"):
            counted(["runtime.counters.add(name);"])


if __name__ == "__main__":
    unittest.main()

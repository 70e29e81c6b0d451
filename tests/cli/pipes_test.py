#!/usr/bin/env python3
"""What one tool prints, the others read; and tables from elsewhere.

    usage: pipes_test.py BIN [TEST...]
"""
import json
import pathlib
import unittest

from harness import Tools

VALUES = {"p/plain": "v", "p/a,b;c": "=1+1", 'p/"quoted"': 'a "b"', "p/Grüße": "two\nbystander\nlines",
          "p/two\nlines": "", "p/tab\t1\t0\t7": "a\tb"}
# Each tool that prints keys, and the options that its readers need.
LISTS = {f"{tool} --format {name}": ""
         for tool in ("dyn-keys", "dyn-get", "dyn-keys --largest 99") for name in ("json", "csv", "csv --bom")} | {
    "dyn-keys": "", "dyn-keys --format tsv": "", "dyn-keys -0": "-0", "dyn-keys --key-encoding b64": "--key-encoding b64",
    "dyn-get --format tsv": "--key-column 1", "dyn-keys --largest 99 --format tsv": "--key-column 2",
    "dyn-del --dry-run": "", "dyn-del --dry-run --format json": "", "dyn-watch --current --once --format json": "",
    "dyn-watch --current --once --format tsv": "--key-column 2"}


class Values(Tools):
    nodes = 1
    daemon_options = ("--partitions", "4")

    def setUp(self):
        self.assertEqual(self.shell("dyn-keys | dyn-del --batch -").returncode, 0)

    def stored(self):
        return {item["key"]: item["value"] for item in map(json.loads, self.ok("dyn-get", "--prefix", "").splitlines())}

    def says(self, code, text, line, stdin=""):
        done = self.tool(*line.split(), stdin=stdin)
        self.assertEqual(done.returncode, code, done)
        self.assertIn(text, done.stderr.decode())

    def fill(self, values=VALUES, how="--overwrite"):
        self.ok("dyn-put", how, "--batch", "-",
                stdin="\n".join(json.dumps({"key": key, "value": value}) for key, value in values.items()))


class Pipes(Values):
    def printed(self, writer):
        self.fill(VALUES | {"bystander": "stays"})
        return self.ok(*writer.split(), "--prefix", "cC8=" if "b64" in writer else "p/")

    def test_every_reader_takes_the_keys_of_every_writer(self):
        self.fill()
        self.ok("dyn-dump", "-o", "dump")
        for writer, options in LISTS.items():
            with self.subTest(writer):
                listed = self.printed(writer)

                def read(line):
                    done = self.tool(*line.split(), "-", *options.split(), stdin=listed)
                    self.assertEqual((done.returncode, b"warning" in done.stderr), (0, False), done)
                    return done.stdout.splitlines()

                self.assertEqual({one["key"]: one["value"] for one in map(json.loads, read("dyn-get --batch"))}, VALUES)
                self.fill(dict.fromkeys(VALUES, "sibling"), "--blind")
                read("dyn-merge --with echo --batch")
                self.assertEqual(self.ok("dyn-keys", "--conflicts-only"), b"")
                read("dyn-del --batch")
                self.assertEqual(self.stored(), {"bystander": "stays"})
                if "column" not in options:
                    read("dyn-load dump --restore deleted --keys-from")
                    self.assertEqual(self.stored(), VALUES | {"bystander": "stays"})
                    read("dyn-repair run --keys-from")
                if writer.startswith(("dyn-keys --format", "dyn-del")) and "tsv" not in writer:
                    read("dyn-del --batch")
                    read("dyn-incr --batch")
                    self.assertEqual(self.stored(), dict.fromkeys(VALUES, "1") | {"bystander": "stays"})

    def test_with_any_format_a_list_is_understood_or_the_reader_objects(self):
        for writer in (writer for writer in LISTS if "b64" not in writer):
            for option in ("--format=human", "--format=json", "--format=tsv", "--format=csv", "-0"):
                with self.subTest(writer=writer, option=option):
                    done = self.tool("dyn-del", "--batch", "-", option, stdin=self.printed(writer))
                    left = self.stored()
                    self.assertEqual(left.pop("bystander"), "stays")
                    self.assertTrue(not left or (left == VALUES and (done.returncode or b"warning" in done.stderr)), done)

    def test_values_come_back_from_every_export(self):
        for writer, option in (("dyn-get", "-q"), ("dyn-get --format tsv", "--format=tsv"), ("dyn-get --format csv", "-q"),
                               ("dyn-get --format csv --bom", "--format=csv"),
                               ("dyn-watch --current --once --format json", "-q")):
            listed = self.printed(writer)
            self.assertEqual(listed.startswith(b"\xef\xbb\xbf"), "bom" in writer)
            self.setUp()
            self.ok("dyn-put", "--batch", "-", option, stdin=listed)
            self.assertEqual(self.stored(), VALUES, writer)

    def test_a_line_with_a_tab_is_still_a_key(self):
        self.fill({"a\tb": "1", "a": "2"})
        self.ok("dyn-del", "--batch", "-", stdin="a\tb\n")
        self.says(2, "--key-column 1", "dyn-del --batch -", "a\t2\n")
        self.ok("dyn-del", "--batch", "-", stdin='b\na\t1\t0\t7\na\t"x\n')
        self.ok("dyn-del", "--batch", "-", "-0", stdin="a\t2\0")
        for rows in ("a\t1\t0\t7\nb\n", "12\tbig\na\t2\n", "a\tkey\ttoken\tvalue\n", "b\na\tx\n"):
            self.says(2, "--key-column", "dyn-del --batch - --format tsv", rows)
        self.assertEqual(self.stored(), {"a": "2"})
        self.ok("dyn-del", "--batch", "-", "--format=tsv", stdin=self.ok("dyn-get", "a", "--format=tsv"))
        self.assertEqual(self.stored(), {})

    def test_a_nul_makes_no_two_keys_of_one(self):
        self.fill({"a\0b": "1"})
        for line in ("dyn-keys", "dyn-keys --format tsv", "dyn-del --dry-run", "dyn-get --format tsv"):
            self.assertEqual(self.exits(7, *line.split(), "-0", "--prefix=a"), b"")

    def test_what_is_left_out_is_named_despite_quiet(self):
        self.ok("dyn-put", "--ttl", "15m", "t", "v")
        for name in ("csv", "tsv"):
            for keys in ("t", "--prefix t", "--batch -"):
                self.says(0, "drops the TTL of 1 value", f"dyn-get -q --format {name} {keys}", "t\n")
            self.says(0, "1 absent key", f"dyn-get -q --format {name} --batch -", "t\nu\n")

    def test_the_habits_of_the_shell(self):
        self.assertEqual(self.ok("dyn", "incr", "n", "-12"), b"-12\n")
        self.exits(2, "dyn-incr", "-1")
        self.assertEqual(self.ok("dyn", "get", "n"), b"-12")
        self.assertEqual(self.ok("script", "-qec", "dyn get n", "/dev/null"), b"-12\r\n")
        self.assertEqual(self.ok("dyn", "help", "bench", "run"), self.ok("dyn-bench", "run", "--help"))


class AmbiguousLines(Values):
    """A key with TABs that looks like a row of dyn-keys --format tsv."""
    DAY = "meter7\t2026\t1\t15"

    def setUp(self):
        super().setUp()
        self.fill({"meter7": "owner"})
        self.row = self.ok("dyn-keys", "--format", "tsv").decode().rstrip()

    def test_nothing_changes_if_both_keys_exist(self):
        for line in (self.DAY, self.row):
            self.fill({line: "41"})
            self.ok("dyn-dump", "-o", "dump")
            self.fill({"meter7": line})
            before = self.stored()
            for tool in ("dyn-del", "dyn-del --dry-run", "dyn-merge --with echo"):
                said = self.exits(7, *tool.split(), "--batch", "-", stdin=line + "\n").decode()
                self.assertRegex(said, "give -0.*--key-column 1")
            self.says(2, "give -0", "dyn-load dump --restore all --keys-from -", line + "\n")
            piped = self.shell(f"echo '{line}' >list; cat dump | dyn-load --restore all --keys-from @list")
            self.assertEqual((piped.returncode, b"give -0" in piped.stderr), (2, True), piped)
            self.assertEqual(self.stored(), before)
            self.ok("dyn-del", "--batch", "-", "-0", stdin=line + "\0")
            self.assertEqual(self.stored(), {"meter7": line})
        self.ok("dyn-del", "--batch", "-", "--key-column", "1", stdin=self.DAY + "\n")
        self.assertEqual(self.stored(), {})

    def test_the_whole_line_is_taken_if_only_it_exists(self):
        for line in ("alone\t2026\t1\t15", "alone\t1\t0\t0", "alone\t\t\t"):
            self.fill({line: "41"})
            self.ok("dyn-dump", "-o", "dump")
            self.assertEqual(json.loads(self.ok("dyn-get", "--batch", "-", stdin=line))["value"], "41")
            self.ok("dyn-del", "--batch", "-", stdin=line)
            self.assertNotIn(line, self.stored())
            self.ok("dyn-load", "dump", "--restore", "deleted", "--keys-from", "-", stdin=line)
            self.assertIn(line, self.stored())

    def test_rows_select_keys_of_a_piped_dump(self):
        self.fill({f"k{number}": "v" for number in range(150)})
        before = self.stored()
        done = self.shell("dyn-keys --prefix k --format tsv >list && dyn-dump -o dump && dyn-del --batch @list && "
                          "cat dump | dyn-load --restore deleted --keys-from @list")
        self.assertEqual((done.returncode, self.stored()), (0, before), done)

    def test_a_line_that_dyn_keys_would_not_print_never_names_its_first_cell(self):
        line = "meter7\t2025\t1\t15"
        self.says(2, "--key-column 1", "dyn-del --batch -", line)
        self.assertEqual(self.stored(), {"meter7": "owner"})
        self.fill({line: "41"})
        self.assertEqual(json.loads(self.ok("dyn-get", "--batch", "-", stdin=line))["value"], "41")

    def test_a_date_is_no_row_even_if_its_day_is_the_partition(self):
        for day in (self.row.split("\t")[-1], ""):
            self.says(2, "--key-column 1", "dyn-del --batch -", f"meter7\t2024\t1\t{day}\n")
            self.assertEqual(self.stored(), {"meter7": "owner"})

    def test_the_row_of_a_deleted_key_deletes_no_other(self):
        self.fill({self.row: "41"})
        self.ok("dyn-del", "--batch", "-", "--key-column", "1", stdin=self.row + "\n")
        self.assertIn(b"give -0", self.exits(7, "dyn-del", "--batch", "-", stdin=self.row + "\n"))
        self.assertEqual(self.stored(), {self.row: "41"})

    def test_a_key_that_looks_like_titles_makes_no_table(self):
        self.fill({"key,value": "1", "meter7,2026": "2"})
        self.says(2, "give -0", "dyn-del --batch -", "key,value\nmeter7,2026\n")
        self.assertEqual(len(self.stored()), 3)


class SmallQuorums(Values):
    """Reads miss the cluster's R, but -r 1 and -w 1 succeed."""
    nodes = 3

    def test_lookups_follow_the_caller_and_nothing_is_guessed(self):
        self.fill({"meter7": "owner", AmbiguousLines.DAY: "41", "key,value": "1", "meter7,2026": "2"})
        self.fill(dict.fromkeys(("tsv/1", "csv/1", "prefix/1", "site/gone"), "v"))
        lists = [self.ok("dyn-keys", "--prefix", name, "--format", name) for name in ("tsv", "csv")]
        self.ok("dyn-incr", "count", "5")
        counter = self.ok("dyn-get", "--batch", "-", stdin="count")
        self.ok("dyn-dump", "-o", "dump")
        self.ok("dyn-repair", "run")
        for node in ("n2", "n3"):
            self.ok("dyn-cluster", "kill", node)
        for lines, code in ((AmbiguousLines.DAY, 7), ("key,value\nmeter7,2026\n", 2)):
            done = self.tool(*"dyn-del -w 1 --batch -".split(), stdin=lines)
            self.assertEqual(self.ok("dyn-get", "-r", "1", "meter7"), b"owner")
            self.assertEqual(done.returncode, code, done)
            self.assertIn(b"--key-column", done.stdout + done.stderr)
        for listed in lists:
            self.assertNotIn(b"no effect", self.tool(*"dyn-del -w 1 --dry-run --batch -".split(), stdin=listed).stderr)
            self.says(0, "1 would be deleted", "dyn-del -w 1 --dry-run --batch -", listed)
            self.assertIn(self.tool("dyn-del", "--batch", "-", stdin=listed).returncode, (4, 5, 7))
            self.assertEqual(json.loads(self.ok("dyn-get", "-r", "1", "--batch", "-", stdin=listed))["value"], "v")
            self.ok("dyn-merge", "-r", "1", "--with", "cat", "--batch", "-", stdin=listed)
            self.says(0, "1 deleted", "dyn-del -w 1 --batch -", listed)
        self.ok("dyn-put", "-w", "1", "--batch", "-", stdin=counter)
        done = self.tool(*"dyn-del -w 1 --prefix prefix/ --dry-run".split())
        self.assertEqual((done.stdout, b"no effect" in done.stderr), (b"prefix/1\n", False), done)
        self.says(7, "1 deleted", "dyn-del -w 1 --prefix prefix/ --yes")
        pathlib.Path(self.scratch, "list").write_bytes(lists[0])
        self.ok("sh", "-c", "cat dump | dyn-load -w 1 --restore deleted --keys-from @list")
        self.ok("sh", "-c", "mkdir site; echo new >site/new")
        self.says(7, "1 key deleted", "dyn-load -w 1 --from-dir site --prefix site/ --delete")
        self.ok("dyn-copy", "-r", "1", "-w", "1", "--move", "site/new", "moved")
        self.assertEqual(self.ok("dyn-get", "-r", "1", "tsv/1", "moved"), b"vnew\n")


class Quiet(Values):
    def test_hides_advice(self):
        for line, stdin, advice in (
                ("dyn-del --if-present --batch -", "gone\n", "has no effect"),
                ("dyn-lock -E 0 report -- true", "", "has no effect"),
                ("dyn-del --batch -", "Berg, Anna\n", "--key-column"),
                ("dyn-put --batch - --format csv", "key,value,comment\ncolour,blue,since May\n", "comment"),
                ("dyn-put --batch - --format tsv", "key\tvalue\ncolour\tred\n", "header"),
                ("dyn-put --batch - --format json", '{"key":"t","value":"v","expires":1}', "expires")):
            with self.subTest(line):
                self.says(0, advice, line, stdin)
                done = self.tool(*line.replace(" ", " -q ", 1).split(), stdin=stdin)
                self.assertEqual((done.returncode, done.stderr), (0, b""))

    def test_does_not_hide_that_a_table_was_read_as_keys(self):
        self.fill({"user:1": "a", "user:2": "b"})
        for table, code in (("key;siblings\nuser:1;1\n", 2), ("Key,note\nuser:1,x\n", 2),
                            ("Users\n\nnote, key\nx, user:1\n", 2), ("Name,Team\nuser:1,x\n", 0),
                            ("Report\nkey\tvalue\nuser:1\t5\n", 2), ("# Exported: today\nPage\tHits\nuser:1\t5\n", 0),
                            ("Report\n\nPage,Hits\nuser:1,5\nEnd\n", 0), ("user:1,5\n", 0)):
            for tool in ("dyn-del", "dyn-get", "dyn-merge --with cat"):
                self.says(code, "--key-column", f"{tool} -q --batch -", table)
        self.says(0, "taken for keys", "dyn-repair -q run --keys-from -", "key;siblings\nuser:1;1\n")
        self.assertEqual(len(self.stored()), 2)

    def test_does_not_hide_damaged_json(self):
        damaged = '{"key":"x","value":"1200",}'
        self.fill({"good": "v", "x": "v"})
        lines = f'{{"key":"good"}}\n{damaged}\n'
        self.assertEqual(json.loads(self.exits(7, "dyn-del", "-q", "--batch", "-", stdin=lines))["line"], 2)
        self.fill({damaged: "a key after all"})
        self.ok("dyn-del", "-q", "--batch", "-", stdin=lines)
        self.assertEqual(self.stored(), {"x": "v"})

    def test_does_not_hide_why_a_backup_is_empty(self):
        self.says(0, "literally", "dyn-dump -q --prefix a* -o dump", "")

    def test_does_not_hide_that_a_listing_has_replaced_values(self):
        self.says(0, "columns of dyn-keys", "dyn-put -q --batch - --format tsv", "a\t1\t0\t3\n")


class Tables(Values):
    STAFF = 'Name,Team,,Team\nJörg,"Sales, north",4411,x\nBob,Support,,\n'

    def test_columns_by_title_and_by_number(self):
        for options in ("--key-column name --value-column 2", "--key-column 1 --value-column 2 --header"):
            for text in (self.STAFF.encode(), self.STAFF.replace("\n", "\r\n").encode("utf-16"),
                         "Name\tTeam\tRoom\nJörg\tSales, north\t1\nBob\tSupport\n".encode()):
                self.setUp()
                self.ok("dyn-put", "--batch", "-", *options.split(), stdin=text)
                self.assertEqual(self.stored(), {"Jörg": "Sales, north", "Bob": "Support"})

    def test_optional_columns_and_a_key_like_a_byte_order_mark(self):
        self.ok("dyn-put", "--batch", "-", "--key-column=2", "--value-column=1", stdin="1\ta\n2\t\ufeffa\tnote\n")
        self.ok("dyn-del", "--batch", "-", stdin=self.ok("dyn-keys", "--prefix=\ufeff", "--format=csv"))
        self.assertEqual(self.stored(), {"a": "1"})

    def test_a_key_and_its_amount_make_no_counter(self):
        for table in ("home,5\n", "page;count\nhome;5\n", "home, -5,note\r\n", "value,key\n5,home\n",
                      "home,5.0\nabout,7.0", "home;1.200\nabout;2.300", "home,\nabout,", "key\nhome\n",
                      "# Exported\nKey\nhome\n", "# Exported\nPage,Hits\nhome,5\n", '"home","5"\n'):
            self.says(2, "--format csv", "dyn-incr -q --batch -", table)
        self.assertIn(b"--format tsv", self.exits(7, "dyn-incr", "--batch", "-", stdin="about\nhome,5\nBerg, Anna\n"))
        self.ok("dyn-incr", "--batch", "-", "--format", "csv", stdin="home,5\n")
        self.ok("dyn-incr", "--batch", "-", "--format", "tsv", stdin="tile,7\n")
        self.ok("dyn-incr", "--batch", "-", stdin='tile,7\t2\n{"key":"tile,7","value":4,"ttl":60}\n')
        self.assertEqual(self.stored(), {"about": "1", "Berg, Anna": "1", "home": "5", "tile,7": "7"})

    def test_a_comment_makes_no_counter(self):
        for name, row in (("human", "home\t5"), ("tsv", "home\t5"), ("csv", "home,5")):
            said = self.exits(7, "dyn-incr", "-q", "--batch", "-", "--format", name, stdin=f"# Exported: today\n{row}\n")
            self.assertIn(b"comment", said)
        for lines in ("key\n", "#tag\nkey\n# one\t1\nGET,10.0.0.1\n", '"home"\t"5"\n'):
            done = self.tool("dyn-incr", "-q", "--batch", "-", stdin=lines)
            self.assertEqual((done.returncode, done.stderr), (0, b""), done)
        self.assertEqual(self.stored(), {"home": "20", "key": "2", "#tag": "1", "# one": "1", "GET,10.0.0.1": "1"})

    def test_the_whole_row(self):
        self.says(0, "not unique", "dyn-put -q --batch - --key-column 1 --row-json", self.STAFF + "Bob,Desk\n")
        self.assertEqual(self.stored(), {"Jörg": '{"Name":"Jörg","Team":"Sales, north","_3":"4411","Team_4":"x"}',
                                         "Bob": '{"Name":"Bob","Team":"Desk"}'})

    def test_a_file_that_fits_no_reading_is_refused_whole(self):
        titles = "1 'Name', 2 'Team'"
        for text, options, reason in (
                (self.STAFF, "--format csv", titles), ("Staff,,,\n" + self.STAFF, "--format csv", titles),
                (self.STAFF, "--key-column Name", titles), (self.STAFF, "--key-column 5 --row-json", titles),
                (self.STAFF, "--key-column Team --row-json", "twice"),
                ("a,b\nc,d\nö,e\n", "--key-column a --row-json", "iconv")):
            pathlib.Path(self.scratch, "table").write_text(text, encoding="latin-1")
            self.says(2, reason, f"dyn-put --batch @table {options}")
        self.says(2, "'amount'", "dyn-incr --batch - --format csv", "key,amount\na,5\n")
        self.assertEqual(self.stored(), {})


class Assignments(Values):
    def test_any_value_stays_text(self):
        values = {"EMPTY": "", "_plain9": "a:/b", "QUOTES": "it's \"$(touch ran)\" `touch ran` \\", "HOME_DIR": "~:~",
                  "LINES_": "\none\r\n\n", "GLOB": "* ;touch ran", "Umlaut": "Grüße"}
        self.fill({f"app/{name}": value for name, value in values.items()})
        script = 'eval "$(dyn-get --prefix app/ --format env)"; printf "%s\\0" ' + " ".join(f'"${name}"' for name in values)
        for shell in ("dash", "bash", "zsh"):
            self.assertEqual(self.ok(shell, "-c", script).decode().split("\0")[:-1], list(values.values()))
        self.assertFalse(pathlib.Path(self.scratch, "ran").exists())

    def test_after_an_error_nothing_is_printed(self):
        for key, value, code in (("app/a-b", "v", 2), ("app/9", "v", 2), ("app/", "v", 2), ("app/x;y", "v", 2),
                                 ("app/OPTIND", "a[$(touch ran)]", 2), ("app/NUL", "\0", 2), ("app/UID", "7", 2),
                                 ("app/GOOD", "sibling", 3)):
            self.setUp()
            self.fill({"app/GOOD": "v", "app/OTHER": "v"})
            self.fill({key: value}, "--blind")
            done = self.tool("dyn-get", "-q", "--prefix", "app/", "--format", "env")
            self.assertEqual((done.returncode, done.stdout, key.encode() in done.stderr), (code, b"", True), done)
        self.says(2, "one --prefix", "dyn-get --prefix a --prefix b --format env")
        self.says(1, "no key has the prefix", "dyn-get --prefix typo/ --format env")
        self.says(1, "no effect with --format env", "dyn-get --prefix typo/ --format env -0")


if __name__ == "__main__":
    unittest.main()

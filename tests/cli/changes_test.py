#!/usr/bin/env python3
"""Rings that serve while they change: dyn-ring join, leave, remove, replace, set, cancel.

    usage: changes_test.py BIN [TEST...]
"""
import json
import pathlib
import re
import subprocess
import unittest

from harness import BIN, Tools, free_base_port
from support import Daemon

KEYS = 300


class Changing(Tools):
    """Tests of a class go on with the ring that the one before has left."""
    daemon_options = ("--partitions", "32", "--durability", "os")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        lines = "".join(json.dumps({"key": f"key:{n}", "value": f"value {n}"}) + "\n"
                        for n in range(KEYS))
        done = cls.tool("dyn-put", "--batch", "-", stdin=lines)
        if done.returncode != 0:
            raise RuntimeError(done.stderr.decode())

    def ring(self, *words, code=0):
        return json.loads(self.exits(code, "dyn-ring", *words, "--format", "json"))

    def refused(self, code, *words):
        """The message of a command that fails."""
        done = self.tool("dyn-ring", *words)
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout!r} {done.stderr!r}")
        return done.stderr.decode()

    def all_is_there(self):
        asked = "".join(f"key:{n}\n" for n in range(KEYS))
        out = self.ok("dyn-get", "--batch", "-", stdin=asked).decode()
        self.assertEqual([json.loads(line)["value"] for line in out.splitlines()],
                         [f"value {n}" for n in range(KEYS)])

    def names(self):
        return [node["name"] for node in self.ring("status")["nodes"]]

    def add(self):
        return self.ok("dyn-cluster", "add").decode().strip()

    def healthy(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")

    def start(self, name, directory, client, peer, *options):
        command = [BIN / "dynamod", "--data-dir", directory, "--name", name,
                   "--listen", f"127.0.0.1:{client}", "--listen-peer", f"127.0.0.1:{peer}", *options]
        daemon = Daemon(name, f"{self.scratch}/{name}.log", command)
        daemon.launch()
        self.addClassCleanup(daemon.stop)
        return f"127.0.0.1:{client}"


class Joins(Changing):
    nodes = 3

    def test_1_a_plan_says_what_a_joining_costs(self):
        self.ok("dyn-ring", "join", self.add(), "--note", "more room")
        self.ok("dyn-ring", "plan", "--rate", "1MiB", "-o", "plan.json")
        plan = self.ring("plan", "--rate", "1MiB")
        self.assertEqual((plan["moves"], plan["moves_minimum"], plan["replicas"]), (24, 24, 96))
        self.assertEqual([(node["name"], node["owns_before"], node["owns_after"])
                          for node in plan["nodes"]],
                         [("n1", 32, 24), ("n2", 32, 24), ("n3", 32, 24), ("n4", 0, 24)])
        receives = [node["receives"] for node in plan["nodes"]]
        self.assertEqual(receives[:3], [0, 0, 0])
        self.assertEqual(receives[3], plan["bytes"])
        self.assertGreater(plan["bytes"], 0)
        self.assertEqual(plan["eta_s"], -(-plan["bytes"] // (1 << 20)))
        self.assertEqual((plan["short_partitions"], plan["short_keys"]), (0, None))
        self.assertEqual(plan["next"], f"dyn-ring commit --plan {plan['plan']} --wait")
        text = self.ok("dyn-ring", "plan", "--rate", "1MiB").decode()
        self.assertIn("moves 24/96 replicas (minimum 24)", text)
        self.assertIn("ETA ", text)
        self.assertIn("copies ok  disk ok", text)
        rows = self.ok("dyn-ring", "plan", "--format", "tsv").decode().splitlines()
        self.assertEqual([row.split("\t")[0::3][:2] for row in rows],
                         [["n1", "32->24"], ["n2", "32->24"], ["n3", "32->24"], ["n4", "0->24"]])
        status = self.ring("status")
        self.assertEqual([(one["kind"], one["name"]) for one in status["staged"]], [("add", "n4")])
        paces = self.ring("throttle", "auto")["nodes"]
        self.assertEqual([one["node"] for one in paces], ["n1", "n2", "n3", "n4"])

    def test_2_a_plan_that_is_no_more_is_refused(self):
        old = self.ring("plan")["plan"]
        self.ok("dyn-ring", "set", "n3", "--weight", "200")
        self.assertIn("the present plan is", self.refused(3, "commit", "--plan", old))
        self.assertNotEqual(self.ring("plan")["plan"], old)
        self.assertEqual(self.ring("discard"), {"schema": "dyn.ring/1", "staged": 0})
        self.assertIn("nothing is staged", self.refused(1, "plan"))
        self.assertEqual(self.ring("plan", code=1), {"schema": "dyn.ring/1", "staged": 0})
        self.assertEqual(self.ring("status")["staged"], [])
        self.refused(1, "commit")
        self.refused(6, "discard")

    def test_3_a_ring_with_data_grows(self):
        address = [node["address"] for node in
                   json.loads(self.ok("dyn-cluster", "list", "--format", "json"))["nodes"]
                   if node["name"] == "n4"][0]
        self.ok("dyn-ring", "join", address)
        plan = self.ring("plan")["plan"]
        self.assertEqual(self.ok("dyn-ring", "commit", "--plan", plan, "--wait"), b"RING v3\n")
        self.assertEqual(self.names(), ["n1", "n2", "n3", "n4"])
        self.healthy()
        self.all_is_there()
        self.assertEqual(self.ring("wait"), {"schema": "dyn.ring/1", "ring": 3})
        self.assertEqual(self.ok("dyn-ring", "transfers"), b"")
        self.assertEqual(self.ring("transfers")["transfers"], [])
        counts = json.loads(self.ok("dyn-stats", "--all", "--format", "json",
                                    "partitions.*"))["nodes"]
        self.assertEqual([node["stats"]["partitions.owned"] for node in counts], [24] * 4)
        self.assertEqual([node["stats"]["partitions.gaining"] for node in counts], [0] * 4)

    def test_4_two_rings_are_compared(self):
        different = self.ring("diff", "2", "v3", code=1)
        self.assertEqual([node["name"] for node in different["came"]], ["n4"])
        self.assertEqual(different["went"], [])
        moved = [one for one in different["partitions"] if set(one["before"]) != set(one["after"])]
        self.assertEqual(len(moved), 24)
        self.assertTrue(all("n4" in one["after"] for one in moved))
        self.assertTrue(self.exits(1, "dyn-ring", "diff", "v2", "v3").startswith(b"+ n4 "))
        self.assertEqual(self.ok("dyn-ring", "diff", "3", "3"), b"")
        self.assertIn("there is no ring version 9", self.refused(2, "diff", "3", "9"))
        self.refused(2, "diff", "3", "now")

    def test_4_a_saved_ring_is_planned_on_and_nobody_asked(self):
        self.assertEqual(self.ring("save", "ring.saved"), {"schema": "dyn.ring/1", "ring": 3})
        simulated = ("plan", "--simulate", "ring.saved", "--leave", "n4")
        self.assertNotIn("next", self.ring(*simulated))
        text = self.ok("dyn-ring", *simulated).decode()
        self.assertIn("disk not asked", text)
        self.assertNotIn("next:", text)

    def test_5_a_change_is_taken_back(self):
        self.ok("dyn-ring", "throttle", "pause")
        self.ok("dyn-ring", "leave", "n4")
        self.ok("dyn-ring", "commit")
        moving = self.ring("transfers")
        self.assertIn(("n4", "hands_over"),
                      [(one["node"], one["does"]) for one in moving["transfers"]])
        self.assertTrue(moving["partitions"])
        takers = [one for one in moving["transfers"] if one["does"] == "takes_over"]
        self.assertEqual(sum(one["left"] + one["done"] for one in takers), 24)
        self.assertTrue(all(one["pace"]["fixed"] for one in takers))
        self.assertIn("are moving", self.refused_check())
        self.assertIn(["n4", "leaving"], [line.split()[:4:3] for line in
                                          self.ok("dyn-ring", "status").decode().splitlines()])
        self.all_is_there()
        self.ok("dyn-ring", "cancel")
        self.ok("dyn-ring", "throttle", "resume")
        self.ok("dyn-ring", "wait")
        self.healthy()
        self.assertEqual(self.names(), ["n1", "n2", "n3", "n4"])
        self.all_is_there()
        self.assertIn("no change is under way", self.refused(6, "cancel"))

    def refused_check(self):
        return self.exits(1, "dyn-ring", "check").decode()

    def test_6_weights_and_names_are_set(self):
        self.ok("dyn-ring", "set", "n1", "--weight", "200", "--zone", "z9")
        self.ok("dyn-ring", "commit", "--wait")
        node = self.ring("status")["nodes"][0]
        self.assertEqual((node["name"], node["weight"], node["zone"]), ("n1", 200, "z9"))
        self.all_is_there()
        self.assertIn("already", self.refused(2, "set", "n1", "--weight", "200"))
        self.refused(2, "set", "n9", "--weight", "200")
        self.refused(2, "set", "n1", "--weight", "0")

    def test_7_a_ring_in_balance_has_nothing_to_rebalance(self):
        self.assertIn("in balance", self.refused(1, "rebalance"))
        self.assertEqual(self.ring("rebalance", code=1), {"schema": "dyn.ring/1", "moves": 0})


class Leaves(Changing):
    nodes = 4

    def test_1_a_node_hands_over_and_goes(self):
        self.ok("dyn-ring", "leave", "n2", "--note", "old machine")
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual(self.names(), ["n1", "n3", "n4"])
        self.assertEqual(self.ring("status")["leaving"], [])
        self.ok("dyn-cluster", "kill", "n2")
        self.healthy()
        self.all_is_there()

    def test_2_a_node_that_has_left_cannot_return(self):
        self.ok("dyn-cluster", "restart", "n2")
        address = f"127.0.0.1:{self.base + 10}"
        self.assertIn("removed", self.refused(6, "join", address))

    def test_3_who_answers_is_not_removed_and_who_does_not_cannot_leave(self):
        self.assertIn("dyn-ring leave n3", self.refused(6, "remove", "n3"))
        self.assertIn("dyn-ring leave n3", self.refused(6, "remove", "n3", "--lost"))
        self.ok("dyn-cluster", "kill", "n3")
        self.assertIn("dyn-ring remove n3", self.refused(6, "leave", "n3"))
        self.refused(2, "remove", "n9")
        self.refused(2, "leave", "n9")

    def test_4_a_dead_node_is_replaced(self):
        address = self.add()
        self.ok("dyn-ring", "replace", "n3", address)
        plan = self.ring("plan")
        self.assertEqual((plan["moves"], plan["moves_minimum"]), (32, 32))
        self.ok("dyn-ring", "commit", "--plan", plan["plan"], "--wait")
        self.assertEqual(self.names(), ["n1", "n4", "n5"])
        self.all_is_there()
        self.assertIn("n3 was removed", self.exits(1, "dyn-ring", "check").decode())
        # Back again, it hands over what it holds and is done.
        self.ok("dyn-cluster", "restart", "n3")
        self.healthy()
        self.all_is_there()

    def test_5_what_is_lost_is_said_and_counted(self):
        self.ok("dyn-cluster", "kill", "n5")
        self.eventually(lambda: self.tool("dyn-ring", "remove", "n5", "--lost").returncode == 0, "it is staged")
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual(self.names(), ["n1", "n4"])
        self.all_is_there()
        self.ok("dyn-ring", "leave", "n4")
        message = self.refused(6, "commit")
        self.assertIn("32 of 32 partitions would be left with fewer than W=2 copies", message)
        self.assertIn("--accept-loss=32", message)
        self.assertIn(f"those partitions hold {KEYS} keys", message)
        self.refused(6, "commit", "--accept-loss", "31")
        plan = self.ring("plan")
        self.assertEqual((plan["short_partitions"], plan["short_keys"]),
                         (32, {"keys": KEYS, "exact": True, "unheld_partitions": 0}))
        self.ok("dyn-ring", "commit", "--accept-loss", "32", "--wait")
        self.assertEqual(self.names(), ["n1"])
        self.all_is_there()
        self.assertIn("needs no --accept-loss", self.refused_growth())

    def refused_growth(self):
        self.ok("dyn-ring", "join", self.add())
        message = self.refused(6, "commit", "--accept-loss", "1")
        self.ok("dyn-ring", "commit", "--wait")
        self.all_is_there()
        return message


class TwoLostNodes(Changing):
    nodes = 5

    def give_up(self, node):
        self.ok("dyn-cluster", "kill", node)
        self.eventually(lambda: self.tool("dyn-ring", "remove", node, "--lost").returncode == 0, "it is staged")

    def test_the_second_is_removed_while_the_copies_of_the_first_are_made(self):
        self.ok("dyn-repair", "run")
        self.ok("dyn-ring", "throttle", "pause")
        self.give_up("n4")
        self.ok("dyn-ring", "commit")
        self.ok("dyn-ring", "report", "--html", "page.html")
        self.assertIn("n5", pathlib.Path(self.scratch, "page.html").read_text())
        gateway = self.enterContext(subprocess.Popen(["dyn-http", "--listen", "127.0.0.1:0"], env=self.environment,
                                                     stdout=subprocess.PIPE, text=True))
        self.addCleanup(gateway.terminate)
        self.assertIn(b"n5", self.ok("curl", "-fsS", "--noproxy", "*", gateway.stdout.readline().strip()))
        self.give_up("n5")
        accepted = re.findall(r"--accept-loss=\d+", self.ok("dyn-ring", "plan").decode())
        self.ok("dyn-ring", "commit", *accepted[:1])
        self.ok("dyn-ring", "throttle", "auto")
        self.ok("dyn-ring", "wait")
        self.assertEqual(self.names(), ["n1", "n2", "n3"])
        self.all_is_there()


class FormerSeeds(Changing):
    """A node that has left still runs, and the tools still ask it first."""
    nodes = 5

    def test_do_not_hide_later_changes(self):
        self.ok("dyn-ring", "leave", "n1")
        self.ok("dyn-ring", "commit", "--wait")
        only = ("--seed", f"127.0.0.1:{self.base}")
        self.ok("dyn-ring", "leave", "n5")
        self.assertEqual(self.ring("plan", *only)["plan"], self.ring("plan")["plan"])
        self.ok("dyn-ring", "commit", "--wait")
        for seeds in ((), only):
            status = self.ring("status", *seeds)
            self.assertEqual([node["name"] for node in status["nodes"]], ["n2", "n3", "n4"])
            self.assertEqual(len(self.ok("dyn-keys", *seeds).splitlines()), KEYS)
        # With all members down, its ring is better than none.
        for name in ("n2", "n3", "n4", "n5"):
            self.ok("dyn-cluster", "kill", name)
        self.assertIn(b"n2", self.tool("dyn-ring", "status", *only).stdout)


class Groups(Changing):
    """Commands that name several nodes change all of them, or none."""
    nodes = 3

    def staged(self):
        return [(one["kind"], one["name"]) for one in self.ring("status")["staged"]]

    def test_1_a_bad_name_stages_nothing(self):
        good, other = self.add(), self.add()
        nowhere = f"127.0.0.1:{free_base_port(1)}"
        member = f"127.0.0.1:{self.base}"
        for code, bad, *words in (
                (5, nowhere, "join", good, nowhere),
                (6, member, "join", good, member),
                (2, "n9", "leave", "n1", "n9"),
                (2, "n9", "remove", "n9", "n1"),
                (2, "n9", "set", "n1", "n9", "--weight", "50"),
                (2, "n9", "replace", "n1", good, "n9", other),
                (5, nowhere, "replace", "n1", good, "n2", nowhere),
                (6, member, "replace", "n1", good, "n2", member),
                (2, "n1 is named twice", "replace", "n1", good, "n1", other),
                (2, "no HOST:PORT follows n2", "replace", "n1", good, "n2")):
            with self.subTest(words):
                self.assertIn(bad, self.refused(code, *words))
                self.assertEqual(self.staged(), [])

    def test_2_what_was_staged_before_a_refusal_is_dropped(self):
        port = free_base_port(2)
        twins = [self.start("twin", f"{self.scratch}/{at}", at, at + 1, "--seeds",
                            f"127.0.0.1:{self.base + 1}") for at in (port, port + 10)]
        for address in twins:
            self.eventually(lambda: self.tool("dyn-stats", "--node", address).returncode == 0,
                            f"{address} answers")
        message = self.refused(6, "join", *twins)
        self.assertIn("the name 'twin' is taken", message)
        self.assertIn("nothing is staged", message)
        self.assertEqual(self.staged(), [])
        # What was staged by another command stays.
        self.ok("dyn-ring", "set", "n1", "--weight", "50")
        self.assertIn("a part of this is staged", self.refused(6, "join", *twins))
        self.assertEqual(self.staged(), [("set", "n1"), ("add", "twin")])
        self.ok("dyn-ring", "discard")

    def test_3_several_members_are_set(self):
        self.ok("dyn-ring", "set", "n1", "n2", "--zone", "z9")
        self.assertEqual([node["zone"] for node in self.ring("plan")["nodes"]], ["z9", "z9", ""])
        self.assertIn("go with one node", self.refused(2, "set", "n1", "n2", "--name", "n9"))
        self.ok("dyn-ring", "discard")

    def test_3_a_second_change_of_a_member_keeps_the_first(self):
        self.ok("dyn-ring", "set", "n1", "--zone", "z9")
        self.ok("dyn-ring", "set", "n1", "--weight", "50")
        node = self.ring("plan")["nodes"][0]
        self.assertEqual((node["zone"], node["weight"]), ("z9", 50))
        # The ring has the first zone still.
        self.ok("dyn-ring", "set", "n1", "--zone", "")
        self.assertEqual(self.ring("plan")["nodes"][0]["zone"], "")
        self.ok("dyn-ring", "discard")

    def test_4_a_rate_is_set_for_some_nodes(self):
        self.assertIn("n9", self.refused(2, "throttle", "4MiB", "--node", "n1", "--node", "n9"))
        self.ring("throttle", "4MiB", "--node", "n1", "--node", "n3")
        rates = json.loads(self.ok("dyn-stats", "--all", "--format", "json", "background.fixed"))
        self.assertEqual([node["stats"]["background.fixed"] for node in rates["nodes"]],
                         [4 << 20, 0, 4 << 20])

    def test_5_several_members_are_replaced_at_once(self):
        new = [self.add() for _ in range(2)]
        self.ok("dyn-ring", "replace", "n1", new[0], "n2", new[1])
        plan = self.ring("plan")
        self.assertEqual((plan["moves"], plan["moves_minimum"]), (64, 64))
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual(len(self.names()), 3)
        self.assertIn("n3", self.names())
        self.all_is_there()


class DownReceivers(Changing):
    """Changes that give partitions to a node that is down."""
    nodes = 4
    warning = "n4 is down and receives "

    def commits(self, *words):
        """What a commit that succeeds prints on stderr."""
        done = self.tool("dyn-ring", "commit", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr.decode()

    def back_again(self):
        """Returns when n4 has its copies, and no former owner keeps one."""
        self.ok("dyn-cluster", "restart", "n4")
        self.ok("dyn-ring", "wait")
        self.eventually(lambda: self.tool("dyn-ring", "cleanup").returncode == 0, "clean")
        self.healthy()
        self.all_is_there()

    def test_1_a_plan_and_its_commit_name_them(self):
        self.ok("dyn-ring", "set", "n1", "--weight", "50")
        plan = self.ring("plan")
        self.assertEqual(plan["receivers_down"], [])
        self.ok("dyn-cluster", "kill", "n4")
        down = self.ring("plan")
        self.assertEqual((down["receivers_down"], down["next"]), (["n4"], plan["next"]))
        line = next(line for line in self.ok("dyn-ring", "plan").decode().splitlines()
                    if line.startswith(self.warning))
        self.assertIn("former owners keep their copies. Start n4, or, if it does not come back, "
                      "run dyn-ring remove n4", line)
        self.assertEqual(self.commits("--plan", plan["plan"]), f"dyn-ring: {line}\n")
        self.all_is_there()
        # The others are done without n4; its copies are still where they were.
        self.ok("dyn-ring", "wait")
        self.assertIn(b"n1 ", self.exits(1, "dyn-ring", "cleanup"))
        self.back_again()

    def test_2_a_commit_without_a_plan_warns_once(self):
        self.ok("dyn-cluster", "kill", "n4")
        self.ok("dyn-ring", "leave", "n3")
        said = self.commits()
        self.assertEqual(said.count(self.warning), 1, said)
        self.assertIn("and n3 cannot leave. Start n4", said)
        self.assertEqual([node["name"] for node in self.ring("status")["leaving"]], ["n3"])
        self.back_again()
        self.assertEqual(self.ring("status")["leaving"], [])

    def test_3_programs_are_given_the_names(self):
        self.ok("dyn-ring", "join", self.add())
        self.ok("dyn-cluster", "kill", "n5")
        self.assertEqual(self.ring("plan")["receivers_down"], ["n5"])
        self.assertIn("n5 is to join, but does not answer: start it",
                      self.ok("dyn-ring", "plan").decode())
        self.assertIn("n5 does not answer at its peer address", self.refused(6, "commit"))
        self.ok("dyn-cluster", "restart", "n5")
        self.assertEqual(self.ring("commit", "--wait")["receivers_down"], [])


class Replacements(Changing):
    nodes = 3

    def test_a_new_daemon_at_the_address_of_one_that_is_gone_takes_its_place(self):
        address = f"127.0.0.1:{self.base + 20}"
        self.ok("dyn-cluster", "kill", "n3")
        self.ok("dyn-cluster", "wipe", "n3", "--all")
        self.ok("dyn-cluster", "restart", "n3", "--wait", "60s")
        self.assertIn("cannot hand over", self.refused(6, "leave", "n3"))
        self.assertIn(f"dyn-ring replace n3 {address} --lost",
                      self.refused(6, "replace", "n3", address, "--name", "n4"))
        self.ok("dyn-ring", "replace", "n3", address, "--lost")
        self.assertEqual(self.ring("plan")["moves"], 32)
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual(self.names(), ["n1", "n2", "n3"])
        self.all_is_there()


class Addresses(Changing):
    """Daemons that are not where the ring says, or not where others can reach them."""
    nodes = 3

    def test_1_a_majority_at_other_addresses_is_found_and_the_ring_follows(self):
        moved = {}
        for name in ("n2", "n3"):
            directory = pathlib.Path(self.nodes_listed()[name]["data"])
            self.ok("dyn-cluster", "kill", name)
            port = free_base_port(1)
            moved[name] = self.start(name, directory, port, port + 1)
        self.environment["DYN_SEEDS"] = f"127.0.0.1:{self.base}"
        self.eventually(lambda: self.tool("dyn-put", "key:0", "value 0").returncode == 0, "a put")
        self.all_is_there()
        for name, address in moved.items():
            host, port = address.split(":")
            self.ok("dyn-ring", "set", name, "--client-address", address,
                    "--peer-address", f"{host}:{int(port) + 1}")
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual([node["client_address"] for node in self.ring("status")["nodes"]],
                         [f"127.0.0.1:{self.base}", moved["n2"], moved["n3"]])
        self.healthy()

    def test_2_one_that_its_peers_cannot_reach_is_not_let_in(self):
        port = free_base_port(2)
        nowhere = f"127.0.0.1:{port + 2}"
        address = self.start("n4", f"{self.scratch}/n4", port, port + 1, "--seeds",
                             f"127.0.0.1:{self.base + 1}", "--advertise-peer", nowhere)
        self.eventually(lambda: self.tool("dyn-ring", "join", address).returncode == 0, "staged")
        self.assertIn(f"n4 does not answer at its peer address {nowhere}",
                      self.refused(6, "commit"))
        self.assertEqual(self.names(), ["n1", "n2", "n3"])
        self.ok("dyn-ring", "discard")


if __name__ == "__main__":
    unittest.main()

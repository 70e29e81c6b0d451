#!/usr/bin/python3 -B
"""What operators meet, and that the commands of the guides settle it, word for word.

    usage: operations_test.py BIN [TEST...]
"""
import json
import re
import shutil

from hosts import OnHosts, main
from page import lines


class Operations(OnHosts):
    def follow(self, title, *, advised=True, seeds=()):
        """Types what the guide says, at `seeds` in turn. `dyn-ring check` names the same changes."""
        typed = lines(title)
        self.assertTrue(typed)
        changes = [command for command in typed if command.split()[1] not in ("status", "plan", "commit")]
        if advised:
            self.eventually(lambda: all(command in self.check() for command in changes),
                            lambda: f"{changes} in {self.check()}")
        for at, command in enumerate(typed):
            seed = f" --seed {seeds[at % len(seeds)]}" if seeds else ""
            self.tool(0, "bash", "-c", command + seed)

    def test_lost_disk(self):
        self.begin_writing()
        self.hosts[2].kill()
        shutil.rmtree(self.disk(2))
        self.start(2, "--seeds", "h1:7101")
        self.follow("Replace a dead disk")
        self.healthy()
        self.end_writing()

    def test_replaced_host(self):
        self.begin_writing()
        self.hosts[3].kill()
        self.start(5, "--seeds", "h1:7101")
        self.follow("Replace a dead node", advised=False)
        self.healthy()
        self.end_writing()

    def test_lost_host(self):
        self.begin_writing()
        self.hosts[4].kill()
        self.follow("Remove a dead node")
        self.healthy()
        self.end_writing()

    def test_unmounted_disk(self):
        self.begin_writing()
        self.hosts[1].kill()
        mounted = self.disk(1).rename(self.disks / "mounted")
        self.start(1)
        self.eventually(lambda: "mount" in self.check(), "check asks whether the disk is mounted")
        refusal = self.tool(5, "dyn-get", "--seed", "h1:7100", "bench:1")
        self.assertIn("if its disk is not mounted, mount it", refusal)
        self.assertIn("replace h1 10.0.0.1:7100 --lost", refusal)
        self.hosts[1].kill()
        shutil.rmtree(self.disk(1))
        mounted.rename(self.disk(1))
        self.start(1)
        self.follow("The disk was not mounted", advised=False)
        self.end_writing()

    def test_new_address(self):
        self.begin_writing()
        self.hosts[3].kill()
        self.move(3, 13)
        self.start(3, "--seeds", "h1:7101")
        self.follow("A host has a new address")
        self.healthy()
        self.end_writing()

    def exchange_addresses(self):
        for number in (2, 3):
            self.hosts[number].kill()
        self.move(2, 3)
        self.move(3, 2)
        for number in (2, 3):
            self.start(number, "--seeds", "h1:7101")

    def test_exchanged_addresses(self):
        self.begin_writing()
        self.exchange_addresses()
        self.follow("Two hosts have exchanged their addresses")
        self.healthy()
        self.end_writing()

    def test_change_staged_at_a_moved_host(self):
        """The others ignore a host at a new address at first, and a tool may ask any seed."""
        self.exchange_addresses()
        self.follow("Two hosts have exchanged their addresses", seeds=("h1:7100", "h2:7100"))
        self.healthy()

    def test_copied_directory(self):
        self.begin_writing()
        self.hosts[3].kill()
        shutil.copytree(self.disk(3), self.disk(5))
        self.start(3, "--seeds", "h1:7101")
        self.start(5, "--seeds", "h1:7101")
        self.eventually(lambda: "two daemons have the identity of h3: the member at 10.0.0.3:7101, "
                        "and one at 10.0.0.5:7101" in self.check(), lambda: self.check())
        self.eventually(lambda: "refuses clients: another daemon" in self.log(5).read_text(), "h5")
        # Who names only the copy does not mean the original.
        self.tool(5, "dyn-put", "--seed", "10.0.0.5:7100", "clone", "y")
        self.tool(0, "dyn-put", "--seed", "10.0.0.5:7100,h1:7100", "clone", "x")
        self.hosts[5].kill()
        shutil.rmtree(self.disk(5))
        self.start(5, "--seeds", "h1:7101")
        self.follow("A data directory was copied", advised=False)
        self.healthy()
        self.assertEqual(self.tool(0, "dyn-get", "clone"), "x")
        self.end_writing()

    def test_own_cluster(self):
        self.begin_writing()
        self.start(5)
        self.tool(0, "dyn-put", "--seed", "h5:7100", "mine", "x")
        self.start(5, "--seeds", "h1:7101")
        self.eventually(lambda: "its seeds belong to cluster" in
                        self.run_tool("dyn-get", "--seed", "h5:7100", "mine").stderr, "h5 says so")
        self.hosts[5].kill()
        shutil.rmtree(self.disk(5))
        self.start(5, "--seeds", "h1:7101")
        self.follow("A daemon has created its own cluster", advised=False)
        self.healthy()
        self.end_writing()

    def test_full_disk(self):
        self.begin_writing()
        self.start(2, "--seeds", "h1:7101", "--min-free", "100TiB")
        self.eventually(lambda: "h2 refuses writes" in self.check(), lambda: self.check())
        for number in range(60):
            self.tool(0, "dyn-put", f"full{number}", "x")
        self.follow("Rebalance a node that is fuller")
        self.end_writing()

    def test_reboot(self):
        self.begin_writing()
        reboot, undrain, may_stop, _ = lines("Reboot a node")
        self.tool(0, "bash", "-c", may_stop)
        self.tool(0, "bash", "-c", "ssh() { :; }; " + reboot)
        self.assertIn(undrain, self.check())
        self.hosts[2].kill()
        self.start(2, "--seeds", "h1:7101")
        self.tool(0, "bash", "-c", undrain)
        self.healthy()
        self.end_writing()

    def test_other_name(self):
        self.start(4, "--seeds", "h1:7101", name="db4")
        self.follow("A daemon has another name")
        self.healthy()

    def test_each_next_step_can_be_typed(self):
        """Whatever check names as a command is one, with the names and addresses of this cluster."""
        self.tool(0, "dyn-ring", "drain", "h2")
        self.tool(0, "dyn-ring", "throttle", "100KiB", "--node", "h1")
        self.hosts[4].kill()
        for number in range(50):
            self.tool(0, "dyn-put", f"key{number}", "x")
        self.eventually(lambda: "hints for h4" in self.check(), lambda: self.check())
        told = json.loads(self.run_tool("dyn-ring", "check", "--format", "json").stdout)
        self.assertEqual(len(told["reasons"]), len(told["next"]))
        commands = {command.strip() for step in told["next"]
                    for command in re.findall(r"dyn-[a-z]+ [a-z]+[^;,]*", step)}
        self.assertLessEqual({"dyn-ring undrain h2", "dyn-ring throttle auto", "dyn-repair hints list",
                              "dyn-ring remove h4 --lost"}, commands)
        for command in sorted(commands):
            done = self.run_tool("bash", "-c", command)
            self.assertNotEqual(done.returncode, 2, f"{command}: {done.stderr}")


class Beginnings(OnHosts):
    """Before there is a cluster, and when no address is what it was."""
    members = ()

    def test_same_seeds(self):
        seeds = ",".join(f"h{number}:7101" for number in (1, 2, 3))
        for number in (1, 2, 3):
            self.start(number, "--seeds", seeds)
        self.eventually(lambda: "no member exists yet" in
                        self.run_tool("dyn-ring", "status").stderr, "it is said")
        self.start(1)
        for command in lines("All daemons wait for each other"):
            self.tool(0, "bash", "-c", command)
        self.healthy()

    def test_one_seed_for_all_hosts(self):
        """Its own address among its seeds is ignored, by name as well. A join waits for the cluster."""
        for number in (1, 2, 3):
            self.start(number, "--seeds", "h1:7101")
        self.tool(0, "dyn-ring", "join", "h2:7100", "h3:7100")

    def test_all_addresses_new(self):
        self.form(1, 2, 3)
        self.tool(0, "dyn-put", "kept", "value")
        for number in (1, 2, 3):
            self.hosts[number].kill()
            self.move(number, number + 10)
        for number in (1, 2, 3):
            self.start(number, "--seeds", "10.0.0.11:7101")
        self.environment["DYN_SEEDS"] = "10.0.0.11:7100"
        self.eventually(lambda: self.run_tool("dyn-get", "kept").stdout == "value", "it serves")
        typed = lines("All hosts have new addresses")
        for command in typed:
            if " set " in command:
                self.eventually(lambda: command in self.check(), lambda: self.check())
        for command in typed:
            self.tool(0, "bash", "-c", command)
        self.healthy()

    def test_wrong_seeds_are_named_by_who_has_them(self):
        self.form(1)
        self.start(2, "--seeds", "h11:7101")
        self.start(3, "--seeds", "h1:7100")
        self.eventually(lambda: "seed h11:7101 does not answer" in self.log(2).read_text(), "h2")
        self.eventually(lambda: "write h1:7101" in self.log(3).read_text(), "h3")

    def test_tool_on_the_port_for_peers(self):
        self.form(1)
        self.assertIn("10.0.0.1:7101 is the port for peers; clients are served at 10.0.0.1:7100",
                      self.tool(5, "dyn-ring", "--seed", "h1:7101", "status"))

    def test_stranger_at_the_address_of_a_member(self):
        """A cluster of its own, which was told to create one, fails no client of the other."""
        self.form(1, 2, 3, 4)
        self.begin_writing()
        self.hosts[4].kill()
        shutil.rmtree(self.disk(4))
        self.start(4, "--create-cluster")
        self.tool(0, "dyn-put", "--seed", "h4:7100", "mine", "x")
        before = self.environment["DYN_SEEDS"]
        self.environment["DYN_SEEDS"] = "h1:7100"
        for number in range(100):
            self.tool(0, "dyn-put", f"key{number}", "x")
        self.environment["DYN_SEEDS"] = before
        self.end_writing()

    def test_member_without_room(self):
        self.form(1, 2, 3)
        self.start(4, "--seeds", "h1:7101", "--min-free", "100TiB")
        self.tool(0, "dyn-ring", "join", "h4:7100")
        self.assertIn("disk h4 too full", self.tool(0, "dyn-ring", "plan"))
        self.assertIn("no room on the disk of h4", self.tool(6, "dyn-ring", "commit"))


if __name__ == "__main__":
    main()

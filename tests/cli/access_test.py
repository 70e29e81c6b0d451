#!/usr/bin/env python3
"""Clients with and without keys, and a running cluster that gets some.

    usage: access_test.py BIN [TEST...]
"""
import json
import pathlib
import subprocess
import unittest

from harness import Tools


class Keys(Tools):
    """Makes keys, and profiles with them."""

    def key(self, name):
        return self.ok("dyn-keygen", f"{self.scratch}/{name}.key").decode().strip()

    def profile(self, key, *daemons):
        """Makes all further tools use that key, and trust those daemons."""
        file = pathlib.Path(self.scratch, f"{key}.profile")
        file.write_text(f"DYN_KEY={key}.key\nDYN_DAEMON_KEYS={','.join(daemons)}\n")
        self.environment["DYN_PROFILE"] = str(file)

    def trust(self, *daemons):
        """Makes all further tools, and dyn-cluster, use the key admin and trust those daemons."""
        self.profile("admin", *daemons)
        # dyn-cluster takes the keys of a cluster from its directory.
        keys = pathlib.Path(self.directory, "keys")
        keys.mkdir(exist_ok=True)
        (keys / "profile").write_text(
            f"DYN_KEY={self.scratch}/admin.key\nDYN_DAEMON_KEYS={','.join(daemons)}\n")

    def restart_with(self, node, *options):
        file = pathlib.Path(self.directory, "cluster.json")
        state = json.loads(file.read_text())
        state["daemon_options"] = list(options)
        file.write_text(json.dumps(state))
        self.ok("dyn-cluster", "restart", node)

    def fails(self, code, text, *words):
        done = self.tool(*words)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr.decode())


class ClusterWithKeys(Keys):
    start_options = ("--keys",)
    daemon_options = ("--strict-contexts",)

    def setUp(self):
        self.keys = pathlib.Path(self.directory, "keys")
        self.environment["DYN_PROFILE"] = str(self.keys / "profile")
        self.cluster_key = self.ok("dyn-keygen", "--public", self.keys / "cluster.key")
        self.cluster_key = self.cluster_key.decode().strip()
        self.access = self.keys / "access"

    def test_a_client_without_a_key_gets_nothing(self):
        self.ok("dyn-put", "a", "1")
        self.environment["DYN_PROFILE"] = "/dev/null"
        self.fails(9, "accepts only clients with a key", "dyn-get", "a")
        self.fails(9, "see KEYS in dyn(1)", "dyn-ring", "status")

    def test_an_unknown_key_and_a_wrong_one_of_the_daemon_are_told_apart(self):
        self.key("stranger")
        self.profile("stranger", self.cluster_key)
        self.fails(9, "--access file", "dyn-get", "a")
        self.profile("stranger", self.ok("dyn-keygen", "--public", f"{self.scratch}/stranger.key")
                     .decode().strip())
        self.fails(9, "DYN_DAEMON_KEYS", "dyn-get", "a")

    def test_a_key_is_let_in_and_taken_away_while_it_is_connected(self):
        before = self.access.read_text()
        # As an editor on Windows saves it.
        self.access.write_bytes(("\ufeff" + before + f"client {self.key('shop')} shop\n")
                                .replace("\n", "\r\n").encode())
        self.profile("shop", self.cluster_key)
        self.eventually(lambda: self.tool("dyn-put", "b", "2").returncode == 0, "the key works")
        self.assertEqual(self.ok("dyn-get", "b"), b"2")
        # Every node notices the change by itself.
        for node in ("n1", "n2", "n3"):
            self.eventually(lambda: b"is for administrators" in
                            self.tool("dyn-ring", "drain", node).stderr, f"{node} knows the key")
        self.fails(9, "use a key with the role admin", "dyn-ring", "drain", "n1")
        self.ok("dyn-ring", "status")

        reader = subprocess.Popen(["dyn-get", "--batch", "-"], stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, env=self.environment, cwd=self.scratch)
        self.addCleanup(reader.wait)
        self.addCleanup(reader.stdin.close)
        self.addCleanup(reader.stdout.close)

        def ask():
            reader.stdin.write(b"b\n")
            reader.stdin.flush()
            return json.loads(reader.stdout.readline())
        self.assertEqual(ask()["value"], "2")
        self.access.write_text(before)
        self.eventually(lambda: ask().get("error", {}).get("code") == "not_permitted",
                        "the open connection is refused")
        for _ in range(3):  # whichever node is asked
            self.eventually(lambda: self.tool("dyn-get", "b").returncode == 9, "nobody answers")

    def test_a_limited_client_sees_and_changes_only_its_keys(self):
        for key in ("cart/1", "catalog/1", "user/1"):
            self.ok("dyn-put", key, "old")
        self.ok("dyn-ring", "prefix", "cart/last/", "--last-write-wins", "--commit")
        self.access.write_text(
            self.access.read_text() +
            f"limited {self.key('carts')} carts keys=cart/ reads=catalog/\n")
        self.profile("carts", self.cluster_key)
        mine = "it may read and write keys that begin with 'cart/', and read keys that begin " \
               "with 'catalog/'"
        # Every node notices the change by itself.
        for node in range(self.nodes):
            address = f"127.0.0.1:{self.base + 10 * node}"
            self.eventually(lambda: self.tool("dyn-get", "-s", address, "cart/1").returncode == 0,
                            f"{address} knows the key")

        self.assertEqual(self.ok("dyn-get", "catalog/1"), b"old")
        self.ok("dyn-put", "cart/2", "new")
        self.ok("dyn-update", "cart/2", "--", "tr", "a-z", "A-Z")
        self.ok("dyn-del", "cart/1")
        self.ok("dyn-copy", "--prefix", "catalog/", "cart/copy/")
        self.ok("dyn-copy", "--move", "cart/copy/1", "cart/3")
        self.fails(7, "source is not deleted", "dyn-copy", "--move", "catalog/1", "cart/3")
        self.fails(9, mine, "dyn-copy", "--prefix", "cart/", "catalog/copy/")
        self.ok("dyn-copy", "--move", "cart/3", "cart/last/1")
        self.fails(7, "needs the role admin", "dyn-copy", "--move", "cart/last/1", "cart/3")
        for key in ("cart/3", "cart/last/1"):
            self.assertEqual(self.ok("dyn-get", key), b"old")
            self.ok("dyn-del", key)
        self.fails(9, mine, "dyn-get", "user/1")
        self.fails(9, mine, "dyn-put", "catalog/1", "new")
        self.fails(9, mine, "dyn-del", "user/1")
        self.fails(9, mine, "dyn-get", "--replicas", "user/1")

        self.assertEqual(sorted(self.ok("dyn-keys").split()), [b"cart/2", b"catalog/1"])
        self.assertEqual(self.ok("dyn-keys", "--prefix", "cart/").split(), [b"cart/2"])
        self.fails(9, mine, "dyn-keys", "--prefix", "user/")
        dump = self.ok("dyn-dump")
        self.assertIn(b"cart/2", dump)
        self.assertNotIn(b"user/1", dump)
        self.assertIn(b"the dump is partial", self.tool("dyn-dump", "-q").stderr)
        self.assertIn(b"PARTIAL", self.tool("dyn-load", "--verify", stdin=dump).stderr)
        self.assertEqual(self.tool("dyn-dump", "-q", "--prefix", "cart/").stderr, b"")
        self.fails(9, "covers all keys", "dyn-merkle-diff", "n1", "n2")
        self.ok("dyn-ring", "status")

    def test_a_profile_that_is_gone_stops_only_who_needs_it(self):
        self.environment["DYN_PROFILE"] = f"{self.scratch}/gone"
        self.fails(2, "correct $DYN_PROFILE, or unset it", "dyn-get", "a")
        self.ok("dyn-cluster", "list")
        self.key("made-without-a-profile")

    def test_a_damaged_access_file_changes_nothing(self):
        self.addCleanup(self.access.write_text, self.access.read_text())
        log = pathlib.Path(self.directory, "n1.log")
        # A file is empty while it is saved. That error must not hide the next one.
        for text, error in (("", " names no peer"), ("peer nonsense\n", ":1: 'nonsense' is not a key")):
            self.access.write_text(text)
            self.eventually(lambda: f"{self.access}{error}" in log.read_text(), "the log says so")
            self.ok("dyn-put", "c", "3")


class ClusterThatGetsKeys(Keys):
    def restart_all_with(self, *options):
        """What an operator does node by node, with a read and a write after each."""
        self.ok("dyn-put", "--overwrite", "c", "first")
        for node in ("n1", "n2", "n3"):
            self.ok("dyn-get", "-C", "seen", "c")
            self.restart_with(node, *options)
            self.ok("dyn-put", "-C", "seen", "c", node)
            self.assertEqual(self.ok("dyn-get", "c"), node.encode())
            self.ok("dyn-put", "--overwrite", "k", node)
            self.assertEqual(self.ok("dyn-get", "k"), node.encode())

    def in_force(self):
        """Waits until each node has read the changed file."""
        said = "the --access file has changed and is in force"
        for node in ("n1", "n2", "n3"):
            log = pathlib.Path(self.directory, f"{node}.log")
            self.eventually(lambda: said in log.read_text(), f"{node} says so")

    def test_node_by_node_without_an_interruption(self):
        cluster, admin = self.key("cluster"), self.key("admin")
        access = pathlib.Path(self.scratch, "access")
        access.write_text(f"peer {cluster} cluster\nadmin {admin} admin\n")
        self.trust(cluster, "none")
        given = ("--key", f"{self.scratch}/cluster.key", "--access", str(access))
        self.restart_all_with(*given, "--offer-keys")
        self.restart_all_with(*given, "--allow-insecure")
        self.restart_all_with(*given, "--strict-contexts")
        self.trust(cluster)
        self.assertEqual(self.ok("dyn-get", "k"), b"n3")

        # The cluster gets another key.
        newer = self.key("newer")
        self.trust(cluster, newer)
        access.write_text(access.read_text() + f"peer {newer} newer\n")
        self.in_force()
        self.restart_all_with("--key", f"{self.scratch}/newer.key", "--access", str(access),
                              "--strict-contexts")
        access.write_text(f"peer {newer} newer\nadmin {admin} admin\n")
        self.trust(newer)
        self.assertEqual(self.ok("dyn-get", "k"), b"n3")
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "all is well")
        self.environment["DYN_PROFILE"] = "/dev/null"
        self.fails(9, "accepts only clients with a key", "dyn-get", "k")


class NodesWithOtherClients(Keys):
    """Each node has its own list of clients."""
    nodes = 2

    def test_nodes_are_drained_together_or_not_at_all(self):
        cluster, admin = self.key("cluster"), self.key("admin")
        self.trust(cluster)
        self.ok("dyn-cluster", "stop")
        for node, role in (("n1", "admin"), ("n2", "client")):
            access = pathlib.Path(self.scratch, f"access-{node}")
            access.write_text(f"peer {cluster} cluster\n{role} {admin} anna\n")
            self.restart_with(node, "--key", f"{self.scratch}/cluster.key", "--access", str(access))
        self.ok("dyn-ring", "drain", "n1", "--accept-outage")
        self.ok("dyn-ring", "undrain", "n1")
        self.fails(9, "n2: ", "dyn-ring", "drain", "n1", "n2", "--accept-outage")
        nodes = json.loads(self.ok("dyn-ring", "status", "--format", "json"))["nodes"]
        self.assertEqual([node["state"] for node in nodes], ["up"] * 2)


class RevokedNodes(Keys):
    def test_a_node_is_sent_no_value_after_its_key_is_revoked(self):
        keys = {name: self.key(name) for name in ("n1", "n2", "n3", "admin")}
        self.trust(keys["n1"], keys["n2"], keys["n3"])
        lines = [f"{'admin' if name == 'admin' else 'peer'} {key} {name}\n" for name, key in keys.items()]
        files = {name: pathlib.Path(self.scratch, f"access-{name}") for name in ("n1", "n2", "n3")}
        self.ok("dyn-cluster", "stop")
        for name, access in files.items():
            access.write_text("".join(lines))
            self.restart_with(name, "--key", f"{self.scratch}/{name}.key", "--access", str(access))
        self.eventually(lambda: self.tool("dyn-put", "--overwrite", "-w", "3", "k", "before-it").returncode == 0, "W=3")
        for name in ("n1", "n2"):
            files[name].write_text("".join(line for line in lines if " n3" not in line))
            log = pathlib.Path(self.directory, f"{name}.log")
            self.eventually(lambda: "is in force" in log.read_text(), f"{name} has read it")
        self.trust(keys["n1"], keys["n2"])
        for key in ("k", ".lock/job"):
            self.ok("dyn-put", "--overwrite", key, "after-it")
        self.trust(keys["n1"], keys["n2"], keys["n3"])
        self.ok("dyn-cluster", "stop")
        stored = b"".join(path.read_bytes() for path in pathlib.Path(self.directory, "n3").rglob("log.0*"))
        self.assertEqual((b"before-it" in stored, b"after-it" in stored), (True, False))


if __name__ == "__main__":
    unittest.main(verbosity=2)

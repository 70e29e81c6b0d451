#!/usr/bin/python3
"""Damage to the ring, identity and vote files of real daemons costs no data.

Usage: copies_test.py DYNAMOD [unittest options]
"""

import pathlib
import shutil

import damage_test
import dynamod_test


def damage(node, *names):
    for name in names:
        path = pathlib.Path(node.directory, name)
        content = bytearray(path.read_bytes())
        content[-2] ^= 1
        path.write_bytes(content)


class Copies(damage_test.DamageTest):
    def filled_cluster(self):
        nodes = self.form()
        self.fill(nodes[0])
        return nodes

    def test_the_ring_file_damaged_on_all_nodes_costs_nothing(self):
        nodes = self.filled_cluster()
        for node in nodes:
            node.stop()
            damage(node, "ring", "identity")
        for node in nodes:
            node.start()
        for node in nodes:
            self.assertIn("/ring is damaged; it was restored", node.log())
            self.assertEqual(self.client(node).stats()["storage.repaired_copies"], 2)
            self.becomes_whole(node)
            self.assertEqual(node.aside(), [])

    def test_without_any_copy_the_advice_keeps_the_data(self):
        node, other, _ = self.filled_cluster()  # only the first has voted
        node.stop()
        damage(node, "ring", "ring.copy", "vote", "vote.copy")
        self.assertIn("copy the file 'ring' from the member", self.refusal(node, 8))
        shutil.copy(pathlib.Path(other.directory, "ring"), node.directory)
        self.assertIn("remove 'vote' and 'vote.copy'", self.refusal(node, 8))
        for name in ("vote", "vote.copy"):
            pathlib.Path(node.directory, name).unlink()
        self.becomes_whole(node.start())
        self.assertEqual(self.client(node).stats().get("storage.losses", 0), 0)

    def test_the_only_member_needs_no_vote(self):
        node = self.single()
        node.stop()
        pathlib.Path(node.directory, "vote").write_bytes(bytes(64))
        self.assertIn("the only member needs no earlier vote", node.start().log())

    def test_a_scrub_restores_both_copies_from_memory(self):
        node = self.single()
        damage(node, "ring", "ring.copy")
        client = self.client(node)
        client.ask("scrub", partition=0)
        self.assertEqual(client.stats()["storage.repaired_copies"], 2)
        node.kill()
        node.start()


if __name__ == "__main__":
    dynamod_test.main()

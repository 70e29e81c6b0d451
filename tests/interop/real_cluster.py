"""A cluster of real daemons, run by dyn-cluster, and what tests wait for."""
import functools
import json
import pathlib
import shutil
import sys
import tempfile

from dynamo_client import Client, Failure

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))

import support  # noqa: E402
from support import TIMEOUT as PATIENCE, LocalCluster  # noqa: E402

eventually = functools.partial(support.eventually, pause=0.05)


class Cluster(LocalCluster):
    def __init__(self, bin_directory, nodes, *options):
        super().__init__(bin_directory, tempfile.mkdtemp(prefix="dyn-interop-"), nodes, spare=1,
                         timeout=3 * PATIENCE)
        try:
            self.start("--partitions", "16", "--durability", "os", *options)
        except BaseException:
            self.end()
            raise

    def warm_up(self):
        """Waits until every node reaches every other one."""
        for address in self.addresses:
            client = Client(address)
            copies = min(client.ring().n, len(self.addresses))
            keys = [b"warm:%d" % number for number in range(16)]
            eventually(lambda: all(self.took(client, key, copies) for key in keys),
                       f"{address} reaches all")
            client.close()

    @staticmethod
    def took(client, key, copies):
        try:
            client.put(key, b"x", w=copies, overwrite=True)
        except Failure:
            return False
        return True

    def add(self):
        """Starts a node that waits to be joined; returns its address."""
        return self.ok("dyn-cluster", "add").decode().strip()

    def is_healthy(self):
        return self.run("dyn-ring", "check").returncode == 0

    def wait_healthy(self):
        eventually(self.is_healthy, "a healthy cluster")

    def owner_names(self, key):
        place = json.loads(self.ok("dyn-ring", "where", key, "--format", "json"))
        return [node["name"] for node in place["nodes"]]

    def end(self):
        self.clean()
        shutil.rmtree(self.scratch, ignore_errors=True)

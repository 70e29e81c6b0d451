#!/usr/bin/python3 -B
"""No setting of the developer reaches a program under test.

    usage: environment_test.py BIN [TEST...]
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))

from support import Daemon, LocalCluster, clean_environment  # noqa: E402

BIN = pathlib.Path(sys.argv.pop(1)).resolve() if len(sys.argv) > 1 else sys.exit(__doc__)
# A line that the tools refuse shows whether they have read the file.
PROFILE = "the developer's own\n"


class Environment(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.profile = self.home / ".config/dynamo/profile"
        self.profile.parent.mkdir(parents=True)
        self.profile.write_text(PROFILE)
        self.enterContext(mock.patch.dict(
            os.environ, HOME=str(self.home), XDG_CONFIG_HOME=str(self.home / ".config"),
            DYN_PROFILE=str(self.profile), DYN_KEY="own.key", DYN_DAEMON_KEYS="own",
            DYN_CLUSTER="own", DYN_OF_A_LATER_RELEASE="own", DYNAMOD="own"))

    def test_no_variable_gets_in(self):
        daemon = Daemon("env", self.home / "log", ["env", "-0"])
        daemon.launch()
        daemon.process.wait()
        self.assertEqual([one for one in daemon.said().split("\0")
                          if one.startswith(("DYN_", "DYNAMOD="))], [f"DYN_PROFILE={os.devnull}"])

    def check_profile_stays_out(self, *prefix):
        """The profile is read unless the environment prevents it."""
        cluster = LocalCluster(BIN, self.home, 1)
        self.addCleanup(cluster.clean)
        cluster.start("--partitions", "1", "--durability", "os")
        cluster.ok(*prefix, "dyn-put", "key", "value")
        done = cluster.run(*prefix, "env", "-u", "DYN_PROFILE", "dyn-get", "key")
        self.assertIn(PROFILE.strip(), done.stderr.decode())

    def test_the_profile_of_the_user_stays_out(self):
        self.check_profile_stays_out()

    def test_the_profile_of_the_machine_stays_out(self):
        etc = self.home / "etc"
        etc.mkdir()
        shutil.move(self.profile.parent, etc)
        # Only the tool sees this directory as /etc.
        prefix = ("unshare", "--map-root-user", "--mount", "sh", "-c",
                  'mount --bind "$0" /etc && exec "$@"', etc)
        if subprocess.run([*prefix, "true"], env=clean_environment(), capture_output=True,
                          check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        self.check_profile_stays_out(*prefix)


if __name__ == "__main__":
    unittest.main(verbosity=2)

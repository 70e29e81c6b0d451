"""Three members of etcd with their defaults, which sync each write. Clients ask the leader."""
import json
import shutil
import subprocess

import cleanup
from support import clean_environment, eventually, free_base_port


def url(port):
    return f"http://127.0.0.1:{port}"


class Etcd:
    def __init__(self, _given):
        self.scratch = cleanup.scratch_directory()
        self.environment = {name: value for name, value in clean_environment().items() if not name.startswith("ETCD")}
        first = free_base_port(3)
        self.ports = [first + 10 * at for at in range(3)]
        self.servers = [self.start(port) for port in self.ports]
        self.pids = [server.pid for server in self.servers]
        self.reach = {"port": eventually(lambda: next(filter(self.leads, self.ports), None), "a leader", 60, 0.05)}

    def start(self, port):
        members = ",".join(f"m{other}={url(other + 1)}" for other in self.ports)
        server = subprocess.Popen(
            ["etcd", "--name", f"m{port}", "--data-dir", f"{self.scratch}/{port}", "--initial-cluster", members,
             "--listen-client-urls", url(port), "--advertise-client-urls", url(port),
             "--listen-peer-urls", url(port + 1), "--initial-advertise-peer-urls", url(port + 1)],
            env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cleanup.later(server.kill)
        return server

    def leads(self, port):
        done = subprocess.run(["etcdctl", "--endpoints", url(port), "endpoint", "status", "--write-out", "json"],
                              env=self.environment, capture_output=True, check=False)
        if done.returncode != 0:
            return False
        status = json.loads(done.stdout)[0]["Status"]
        return status.get("leader") == status["header"]["member_id"]

    def stop(self):
        for server in self.servers:
            server.kill()
            server.wait()
        shutil.rmtree(self.scratch, ignore_errors=True)

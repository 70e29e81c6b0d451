"""What a read may answer after damage. The rules, by the names under which they are reported:

    absent     a live key reads as absent before a loss of its partition is accepted
    silent     a key is missing or old, and its partition is not reported lost
    intact     a record that the damage did not touch on some disk is not returned
    returned   a replaced or deleted value is back, and not from an owner that missed the newer
               write, or from logs that were damaged on all owners after kill -9
    invented   a value that nobody wrote, or siblings
    dropped    a key is lost because its owners have dropped it, and no quarantined shard has it

A RocksDB node is outdated if it has lost a table together with the list of its keys, or both
manifests. It counts as a restored backup: it drops its records, unless N is 1 or fewer than half of
the other members are up to date. Its older values may return, but only in partitions that are
reported lost.
"""
LOST = "lost"  # the name of the error
CONSISTENT = b"consistent:"


class History:
    """The acknowledged writes of a key. A version is an index of `values`; None is absent."""

    def __init__(self, key, partition, owners):
        self.key, self.partition, self.owners = key, partition, owners
        self.values = [None]
        self.context = b""
        self.flushed = 0    # the version at the last clean restart
        self.held = {}      # owner -> its version
        self.hints = set()  # nodes that hold the last version as a hint

    @property
    def last(self):
        return len(self.values) - 1


def live_values(versions):
    return {version["value"] for version in versions if not version["tombstone"]}


class Judge:
    def __init__(self, disks, clean):
        self.disks, self.clean = disks, clean
        self.outdated = {node for node, disk in disks.items() if disk.is_outdated()}

    def may_drop(self, node, history):
        others, up_to_date = len(self.disks) - 1, len(self.disks) - len(self.outdated)
        return node in self.outdated and len(history.owners) > 1 and 2 * up_to_date >= others

    def may_be_lost(self, partition):
        return any(disk.may_lack(partition, self.clean) for disk in self.disks.values())

    def lost_log(self, node):
        return not self.clean and self.disks[node].is_touched("log")

    def holders(self, history):
        return [node for node, version in history.held.items() if version == history.last]

    def spared_on(self, history, with_hints=True):
        """The nodes on which the damage has spared the last write."""
        nodes = [node for node in self.holders(history)
                 if self.disks[node].spares_record(history, self.lost_log(node))]
        nodes += [node for node in history.hints
                  if with_hints and self.disks[node].spares_hint(history.key, self.lost_log(node))]
        return nodes

    def intact_on(self, history, with_hints=True):
        """The nodes that have to serve the last write."""
        return [node for node in self.spared_on(history, with_hints)
                if not self.may_drop(node, history)]

    def fallback_values(self, history):
        """The older values that are the newest ones left on an owner."""
        if self.outdated.intersection(history.owners):
            return history.values
        all_logs = all(map(self.lost_log, self.holders(history)))
        values = []
        for node, version in history.held.items():
            rolled_back = self.lost_log(node) and (all_logs or version < history.last)
            values += history.values[history.flushed if rolled_back else version:version + 1]
        return values

    def verdict(self, history, outcome, lost, settled=True, accepted=False):
        """The broken rule, if any. `outcome` is a get's reply or the error `lost`."""
        expected = history.values[-1]
        values = live_values(outcome.body["versions"]) if outcome.ok else set()
        if outcome.ok and values == {expected} - {None}:
            return None
        if not settled and not (outcome.ok and self.holders(history)):
            return None  # errors are allowed, and a hint is not read before it is delivered
        if len(values) > 1 or not values <= set(history.values):
            return "invented"
        value = next(iter(values), None)
        if value is not None and value not in self.fallback_values(history):
            return "returned"
        if outcome.ok and value is None and not accepted:
            # A tombstone is an older version like any other.
            if not (outcome.body["versions"] and None in self.fallback_values(history)):
                return "absent"
        if history.partition not in lost:
            return "silent"
        if not outcome.ok and (expected is None or history.key.startswith(CONSISTENT)):
            return None  # tombstone GC leaves nothing to find, and votes may be lost
        return "intact" if self.intact_on(history, settled) else None

    def describe(self, history, outcome):
        held = {node.name: version for node, version in history.held.items()}
        return (f"{StrictJudge.describe(history, outcome)}; held {held}, "
                f"intact on {sorted(node.name for node in self.intact_on(history))}")


class StrictJudge:
    """For rounds in which nothing may be lost: each key reads as it was last written."""

    @staticmethod
    def verdict(history, outcome, _lost, settled=True, _accepted=False):
        if not outcome.ok:
            return "intact" if settled else None
        values = live_values(outcome.body["versions"])
        if values == {history.values[-1]} - {None}:
            return None
        return "absent" if not values else "returned" if values < set(history.values) else "invented"

    @staticmethod
    def describe(history, outcome):
        shown = outcome.why or [value[:24] for value in live_values(outcome.body["versions"])]
        return (f"{history.key.decode()} of partition {history.partition} reads as {shown}, not "
                f"{(history.values[-1] or b'absent')[:24]} (version {history.last})")

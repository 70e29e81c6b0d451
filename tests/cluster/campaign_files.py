"""The files of the damage campaign: how they are damaged, and which bytes hold a record.

The reader of Berkeley DB's pages is independent of the daemon's, and only sees undamaged files.
"""
import os
import pathlib
import re
import struct

import slow_disk
from damage import cut, flip_bit, flip_bits, zero_block
from support import rocks_files
from support.blocks import PAGE, overwrite
from support.rocks_files import HINTS, NOTES, OBJECTS, Extent

HEADER = 32  # of a page with a checksum
BRANCH, LEAF, OVERFLOW_ITEM = 3, 5, 3
CHUNK = 1 << 20
MIRRORED = ("ring", "identity", "vote")
CACHES = ("trees.db", "reducible.db", "page-versions", "checkpoint", "pages-in-flight", "OPTIONS",
          "IDENTITY")


def kind_of(path):
    if kind := {".sst": "sst", ".keys": "keys", ".log": "log"}.get(path.suffix):
        return kind
    return re.sub(r"-\d+|\.\d+|\.copy$", "", path.name)


def files_of(node):
    return sorted(path for path in pathlib.Path(node.directory).rglob("*") if path.is_file())


def contents(path):
    """Without the zeros that Berkeley DB's logs and ballast are allocated with."""
    if not path.exists():
        return b""
    if not path.name.startswith(("log.", "ballast")):
        return path.read_bytes()
    chunks = []
    with open(path, "rb") as file:
        while (chunk := file.read(CHUNK)) != bytes(len(chunk)):
            chunks.append(chunk)
    return b"".join(chunks).rstrip(b"\0")


def page_of(data, number):
    return data[number * PAGE:(number + 1) * PAGE]


def differing_pages(data, other):
    return [number for number in range(-(-len(data) // PAGE))
            if page_of(data, number) != page_of(other, number)]


def records_in(table):
    """Yields each key of a table of objects, with its leaf and overflow pages."""
    for number in range(1, len(table) // PAGE):
        page = page_of(table, number)
        if page[25] != LEAF:
            continue
        items = struct.unpack_from(f"<{struct.unpack_from('<H', page, 20)[0]}H", page, HEADER)
        for row, value in zip(items[::2], items[1::2]):
            pages = [number]
            if page[value + 2] == OVERFLOW_ITEM:
                following = struct.unpack_from("<I", page, value + 4)[0]
                # After kill -9 a chain may be written only in part.
                while 0 < following < len(table) // PAGE and following not in pages:
                    pages.append(following)
                    following = struct.unpack_from("<I", table, following * PAGE + 16)[0]
            # A row is 8 bytes of position, then the key.
            yield page[row + 11:row + 3 + struct.unpack_from("<H", page, row)[0]], pages


class Disk:
    """One node's data directory, before and after the damage. `older` is an earlier `before`."""

    PAGE_WAYS = ("garbage", "zero page", "misplaced page", "foreign page", "stale page")
    WAYS = (*PAGE_WAYS, "bits", "zero block", "stale file", "cut", "deleted")

    def __init__(self, node, older=None):
        self.older = older.before if older else {}
        self.before = {path: contents(path) for path in files_of(node)}
        self.after = {}   # path -> its contents, if it was damaged
        self.places = {}  # key -> the extents that hold its record

    def may_damage(self, path):
        """One copy of the ring, the identity and the vote stays whole."""
        if kind_of(path) in MIRRORED:
            pair = [path.with_name(kind_of(path) + end) for end in ("", ".copy")]
            return all(one in self.before and one not in self.after for one in pair)
        return path.exists() and path.stat().st_size > 0

    def damage(self, path, way, chance, page=None):
        """Returns what was done; nothing if the file is unchanged."""
        data = contents(path)
        size = path.stat().st_size
        done = self.apply(path, way, chance, data or bytes(min(size, PAGE)), page)
        after = contents(path)
        if after == data and path.exists() and path.stat().st_size == size:
            return None
        self.after[path] = after
        return done

    def damage_extent(self, extent, chance):
        """Changes no byte outside of it. Returns what was done."""
        path, start, end = extent
        way = chance.choice(("bit", "zeros", "garbage"))
        if way == "bit":
            way = "flipped " + flip_bit(path, chance.randrange(start, end), chance.randrange(8))
        else:
            overwrite(path, start, (bytes if way == "zeros" else chance.randbytes)(end - start))
        self.after[path] = contents(path)
        return f"{way} in {start}..{end}"

    def note_copy(self, _originals):
        """The directory was replaced by a copy, at whose end the node had the files `originals`."""
        for path, data in self.before.items():
            if (copied := contents(path)) != data or not path.exists():
                self.after[path] = copied

    def apply(self, path, way, chance, data, page):
        older = self.older.get(path)
        if way == "bit":
            return "flipped " + flip_bit(path, chance.randrange(len(data)), chance.randrange(8))
        if simple := {"bits": flip_bits, "zero block": zero_block, "cut": cut}.get(way):
            return simple(path, chance, len(data))
        if way.endswith("bad block"):
            # The bytes change too, so that the judge and readers of the files see the damage.
            place = chance.randrange(len(data)) // 4096 * 4096
            overwrite(path, place, chance.randbytes(min(4096, len(data) - place)))
            slow_disk.bad_block(path, place, proven=way == "bad block")
            return f"{way} at {place}"
        if way == "deleted":
            path.unlink()
            return way
        if way.startswith("stale") and older in (None, data):
            return None
        if way == "stale file":
            overwrite(path, 0, older.ljust(len(data), b"\0"))
            if kind_of(path) != "log":
                os.truncate(path, len(older))
            return way
        if page is None:
            stale = differing_pages(data, older) if way == "stale page" else None
            page = chance.choice(stale or range(-(-len(data) // PAGE)))
        length = len(page_of(data, page))
        if not length:
            return None
        if way == "garbage":
            place, count = page * PAGE + chance.randrange(length), chance.choice((2, 8, 64, 600))
            overwrite(path, place, chance.randbytes(count)[:len(data) - place])
            return f"{count} bytes of garbage at {place}"
        new, origin = b"", ""
        if way == "stale page":
            new = page_of(older, page)
        elif way != "zero page":
            source = path if way == "misplaced page" else chance.choice(
                [one for one in self.before if one.suffix in (".db", ".sst") and one != path] or [path])
            number = chance.randrange(len(self.before[source]) // PAGE or 1)
            if way == "foreign page" and page_of(self.before[source], page):
                number = page  # the page number alone does not betray it
            new = page_of(self.before[source], number)
            origin = f" from page {number} of {source.parent.name}/{source.name}"
        overwrite(path, page * PAGE, new.ljust(length, b"\0")[:length])
        return f"{way} {page}{origin}"

    def is_touched(self, *kinds):
        return any(kind_of(path) in kinds for path in self.after)

    def is_changed(self, extent):
        path, start, end = extent
        return path in self.after and self.after[path][start:end] != self.before[path][start:end]

    def is_record_touched(self, key):
        return any(map(self.is_changed, self.places.get(key, ())))

    def has_record(self, key):
        return key in self.places


def page_extent(path, number):
    return Extent(path, number * PAGE, (number + 1) * PAGE)


class BdbDisk(Disk):
    CATALOGS = (("catalog.db",), ("format",), ("catalog.db", "format"))

    def __init__(self, node, older):
        super().__init__(node, older)
        self.tables = [path for path in self.before if kind_of(path) == "objects.db"]
        for path in self.tables:
            for key, pages in records_in(self.before[path]):
                self.places.setdefault(key, set()).update(page_extent(path, page) for page in pages)

    def tables_of(self, history, _chance):
        return [path for path in self.tables
                if path.name.startswith(f"objects-{history.partition:04}.")]

    def metadata_of(self, table):
        data = self.before[table]
        return {"first page": [page_extent(table, 0)],
                "branch": [page_extent(table, number) for number in range(len(data) // PAGE)
                           if page_of(data, number)[25] == BRANCH]}

    def spares_record(self, history, lost_log):
        in_table = history.flushed == history.last and self.has_record(history.key)
        return not self.is_record_touched(history.key) and (in_table or not lost_log)

    def spares_hint(self, _key, lost_log):
        return not lost_log and not self.is_touched("hints.db")

    def may_lack(self, _partition, _clean):
        return bool(self.after)

    def is_outdated(self):
        return False


class RocksDisk(Disk):
    """A record is intact unless the data block or the commit with its newest version is touched."""

    CATALOGS = (("MANIFEST",), ("CURRENT",), ("MANIFEST", "CURRENT"), ("keys", "manifest-copy"),
                ("MANIFEST", "manifest-copy"))

    def __init__(self, node, older):
        super().__init__(node, older)
        self.tables = [path for shard in node.shards() for path in rocks_files.live_files(shard)[0]]
        self.entries = [entry for shard in node.shards() for entry in rocks_files.entries_of(shard)]
        self.places = {entry.key: {entry.extent} for entry in self.entries if entry.table == OBJECTS}
        self.hints = {entry.key: entry.extent for entry in self.entries if entry.table == HINTS}
        self.lacks_new_tables = False
        # A flush or a compaction that was paused lists these later, and deletes their sources.
        self.unlisted_tables = [path for path in self.before if node.paused
                                and kind_of(path) == "sst" and path not in self.tables]

    def damaged_unlisted_tables(self):
        return [path for path in self.unlisted_tables if path in self.after]

    def is_changed(self, extent):
        """A table that is still being written may get any row of its shard."""
        return super().is_changed(extent) or any(
            table.parent == extent.path.parent for table in self.damaged_unlisted_tables())

    def note_copy(self, originals):
        super().note_copy(originals)
        self.lacks_new_tables = any(kind_of(path) == "sst" and path not in self.tables
                                    for path in originals)

    def tables_of(self, history, chance):
        """One table with records of the partition, at times with the list of its keys."""
        tables = {entry.extent.path for entry in self.entries
                  if entry.table == OBJECTS and entry.partition == history.partition}
        table = chance.choice(sorted(tables.intersection(self.tables)) or self.tables)
        return [table, table.with_suffix(".keys")] if chance.random() < 0.2 else [table]

    def metadata_of(self, table):
        return rocks_files.Table(table).metadata

    def spares_record(self, history, _lost_log):
        return not self.is_record_touched(history.key)

    def spares_hint(self, key, _lost_log):
        return not self.is_changed(self.hints[key])

    def may_lack(self, partition, clean):
        """Whether the node has a reason to count its copy of the partition as incomplete."""
        if self.is_outdated() or (not clean and self.is_touched("log", "high-water")):
            return True
        if self.is_touched("high-water") and self.is_touched("checkpoint"):
            return True  # nothing shows that the stop was clean
        # Hints and votes may be of any partition.
        return any(self.is_changed(entry.extent) for entry in self.entries
                   if entry.table in (HINTS, NOTES)
                   or (entry.table, entry.partition) == (OBJECTS, partition))

    def is_outdated(self):
        """Whether it is unknown which rows are missing, so that older ones may be back."""
        # No key list can be made of a table that is damaged before it is finished.
        return self.lacks_new_tables or bool(self.damaged_unlisted_tables()) or any(
            kind_of(path) == "sst" and path.with_suffix(".keys") in self.after
            or kind_of(path) == "MANIFEST" and path.with_name("manifest-copy") in self.after
            for path in self.after)


DISKS = {"bdb": BdbDisk, "rocksdb": RocksDisk}

"""Where RocksDB keeps each row. Shares no code with the daemon, and reads only undamaged files.

Tables have format_version 5, an index of two levels, and LZ4 or no compression.
"""
import io
import pathlib
from typing import NamedTuple

FOOTER_BYTES = 53
TRAILER_BYTES = 5  # behind each block: its compression and its checksum
FOOTER_END = bytes.fromhex("05000000 f7cff485b741e288")  # the version and the magic number
UNCOMPRESSED, LZ4 = 0, 4
LOG_BLOCK_BYTES = 32768
LOG_HEADER_BYTES = 7
WHOLE_RECORD, LAST_FRAGMENT = 1, 4
DELETE, PUT, MERGE, DELETE_RANGE = 0, 1, 2, 15
OBJECTS, HINTS, NOTES = 0, 1, 2

# The fields of a manifest by their tags: n is a number, s a string.
MANIFEST_FIELDS = {1: "s", 2: "n", 3: "n", 4: "n", 5: "ns", 6: "nn", 9: "n", 10: "n",
                   103: "nnnssnn", 200: "n", 201: "s", 203: "n", 300: "n"}
OLDEST_LOG, DELETED_TABLE, NEW_TABLE, FIRST_OPTIONAL_TAG = 2, 6, 103, 8192
END_OF_ATTRIBUTES = 1


class Extent(NamedTuple):
    path: pathlib.Path
    start: int
    end: int


class Entry(NamedTuple):
    """One version of a row. `extent` is its data block, or its commit in a log."""
    sequence: int
    row: bytes
    extent: Extent

    @property
    def table(self):
        return self.row[0]

    @property
    def partition(self):
        return int.from_bytes(self.row[1:3], "big")

    @property
    def key(self):
        """Before it are the table, a hint's node, and the position in the ring."""
        return self.row[{OBJECTS: 3 + 8, HINTS: 3 + 16 + 8}[self.table]:]


class Reader(io.BytesIO):
    def has_more(self):
        return self.tell() < len(self.getvalue())

    def fixed(self, size):
        return int.from_bytes(self.read(size), "little")

    def number(self):
        value = shift = 0
        while (byte := self.read(1)[0]) >= 128:
            value |= (byte - 128) << shift
            shift += 7
        return value | byte << shift

    def string(self):
        return self.read(self.number())


def decompress(block):
    reader, output = Reader(block), bytearray()

    def length(nibble):
        if nibble < 15:
            return nibble
        while (byte := reader.fixed(1)) == 255:
            nibble += byte
        return nibble + byte

    size = reader.number()
    while len(output) < size:
        token = reader.fixed(1)
        output += reader.read(length(token >> 4))
        if len(output) < size:
            distance, count = reader.fixed(2), length(token & 15) + 4
            start = len(output) - distance
            output += (output[start:start + count] * (count // distance + 1))[:count]
    return bytes(output)


class Table:
    """An .sst file. `metadata` has the extents of all that is no data block, by name."""

    def __init__(self, path):
        self.path, self.data = path, path.read_bytes()
        assert self.data.endswith(FOOTER_END), f"{path} has another format"
        footer = Reader(self.data[1 - FOOTER_BYTES:])
        metaindex, index = self.handle(footer), self.handle(footer)
        lower_index = list(self.children(index))
        self.blocks = [block for part in lower_index for block in self.children(part)]
        self.metadata = {"footer": [Extent(path, len(self.data) - FOOTER_BYTES, len(self.data))],
                         "metaindex": [metaindex], "index": [index, *lower_index]}
        for name, value in self.pairs(metaindex):
            extent = self.handle(Reader(value))
            if name.startswith(b"partitionedfilter."):
                self.metadata["filter"] = [extent, *self.children(extent)]
            else:
                self.metadata[name.decode().removeprefix("rocksdb.")] = [extent]

    def handle(self, reader):
        start = reader.number()
        return Extent(self.path, start, start + reader.number() + TRAILER_BYTES)

    def open_block(self, extent):
        end = extent.end - TRAILER_BYTES
        block = {UNCOMPRESSED: bytes, LZ4: decompress}[self.data[end]](self.data[extent.start:end])
        restart_points = int.from_bytes(block[-4:], "little")
        return Reader(block[:-4 - 4 * restart_points])

    def children(self, index):
        reader = self.open_block(index)
        while reader.has_more():
            shared = reader.number()
            assert shared == 0, "each entry of an index is a restart point"
            reader.string()
            yield self.handle(reader)

    def pairs(self, block):
        reader, key = self.open_block(block), b""
        while reader.has_more():
            shared, own, value_bytes = reader.number(), reader.number(), reader.number()
            key = key[:shared] + reader.read(own)
            yield key, reader.read(value_bytes)

    def entries(self):
        for block in self.blocks:
            for key, _ in self.pairs(block):
                yield Entry(int.from_bytes(key[-7:], "little"), key[:-8], block)


def log_records(path):
    """Yields each record of a log or a manifest, with its extent."""
    reader, record, start = Reader(path.read_bytes()), b"", 0
    while reader.has_more():
        if (padding := -reader.tell() % LOG_BLOCK_BYTES) < LOG_HEADER_BYTES:
            reader.read(padding)
        reader.read(4)  # the checksum
        size, kind = reader.fixed(2), reader.fixed(1)
        fragment = reader.read(size)
        if len(fragment) < size:
            return  # a kill came during the write
        record += fragment
        if kind in (WHOLE_RECORD, LAST_FRAGMENT):
            yield Reader(record), Extent(path, start, reader.tell())
            record, start = b"", reader.tell()


def log_entries(path):
    for batch, extent in log_records(path):
        first, count = batch.fixed(8), batch.fixed(4)
        for sequence in range(first, first + count):
            operation, row = batch.fixed(1), batch.string()
            assert operation in (DELETE, PUT, MERGE, DELETE_RANGE), operation
            if operation != DELETE:
                batch.string()
            if operation != DELETE_RANGE:
                yield Entry(sequence, row, extent)


def live_files(shard):
    """Returns the tables and the logs in use. A kill leaves others, of flushes and compactions."""
    tables, oldest_log = set(), 0
    for edit, _ in log_records(shard / (shard / "CURRENT").read_text().strip()):
        while edit.has_more():
            tag = edit.number()
            layout = "s" if tag >= FIRST_OPTIONAL_TAG else MANIFEST_FIELDS[tag]
            fields = [edit.number() if kind == "n" else edit.string() for kind in layout]
            if tag == OLDEST_LOG:
                oldest_log = fields[0]
            elif tag == DELETED_TABLE:
                tables.remove(fields[1])
            elif tag == NEW_TABLE:
                tables.add(fields[1])
                while edit.number() != END_OF_ATTRIBUTES:
                    edit.string()
    return ([shard / f"{number:06}.sst" for number in sorted(tables)],
            [log for log in sorted(shard.glob("*.log")) if int(log.stem) >= oldest_log])


def entries_of(shard):
    """Returns all versions of all rows, the oldest first."""
    tables, logs = live_files(shard)
    return sorted([entry for path in tables for entry in Table(path).entries()]
                  + [entry for path in logs for entry in log_entries(path)])

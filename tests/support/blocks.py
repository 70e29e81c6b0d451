"""Finds and damages the smallest parts of a table that have a checksum: leaves, or data blocks."""
from .engines import ENGINE
from .rocks_files import OBJECTS, Extent, entries_of
from .waiting import eventually

PAGE = 8192
PAGE_TYPE_AT, LEAF = 25, 5


def leaves(shard, partition):
    path = max(shard.glob(f"objects-{partition:04}*.db"))
    data = path.read_bytes()
    return [Extent(path, start, start + PAGE) for start in range(0, len(data), PAGE)
            if data[start + PAGE_TYPE_AT] == LEAF]


def data_blocks(shard, partition):
    try:
        entries = entries_of(shard)
    except FileNotFoundError:  # a running node has replaced a file
        return []
    newest = {entry.row: entry.extent for entry in entries}
    shared = {entry.extent for entry in entries
              if (entry.table, entry.partition) != (OBJECTS, partition)}
    return sorted(block for block in set(newest.values()) - shared if block.path.suffix == ".sst")


def record_blocks(shard, partition):
    """Returns the blocks that hold current records of the partition, and no row of another table."""
    find = {"bdb": leaves, "rocksdb": data_blocks}[ENGINE]
    return eventually(lambda: find(shard, partition), f"records of partition {partition} in {shard}")


def overwrite(path, place, data):
    with open(path, "r+b") as file:
        file.seek(place)
        file.write(data)


def flip(path, place):
    with open(path, "rb") as file:
        file.seek(place)
        overwrite(path, place, bytes([file.read(1)[0] ^ 0x55]))


def zero(block):
    overwrite(block.path, block.start, bytes(block.end - block.start))

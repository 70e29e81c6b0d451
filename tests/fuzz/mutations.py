"""Messages with something wrong in them, for hostile.py."""
import copy

import msgpack

NUMBERS = [0, 1, 2, 127, 128, 255, 65535, 65536, 2**32 - 1, 2**53, 2**53 + 1, 2**63, 2**64 - 1, -1,
           -2**63]
LENGTHS = [0, 1, 8, 15, 16, 17, 32, 255, 1024, 1025, 8193]


def places(tree, found, path=()):
    """Where in a tree of lists and dictionaries something may be changed."""
    found.append(path)
    if isinstance(tree, dict):
        for key in list(tree):
            places(tree[key], found, path + (key,))
    elif isinstance(tree, list):
        for index, child in enumerate(tree):
            places(child, found, path + (index,))
    return found


def junk(chance):
    return chance.choice([
        lambda: None, lambda: chance.choice([True, False]), lambda: chance.choice(NUMBERS),
        lambda: chance.random(), lambda: "x" * chance.choice(LENGTHS),
        lambda: chance.randbytes(chance.choice(LENGTHS)), lambda: [], lambda: {},
        lambda: [junk(chance) for _ in range(3)], lambda: {"key": chance.randbytes(16)},
        lambda: nested(chance.choice([2, 15, 16, 17, 200])),
        lambda: msgpack.ExtType(chance.randrange(128), b"x")])()


def nested(depth):
    tree = []
    for _ in range(depth):
        tree = [tree]
    return tree


def changed(tree, chance):
    """A copy with one thing changed, somewhere."""
    tree = copy.deepcopy(tree)
    path = chance.choice(places(tree, []))
    if not path:
        return junk(chance)
    parent = tree
    for step in path[:-1]:
        parent = parent[step]
    last = path[-1]
    value = parent[last]
    how = chance.randrange(6)
    if how == 0:
        del parent[last]
    elif how == 1 and isinstance(parent, list):
        parent.extend([value] * chance.choice([1, 2, 100]))
    elif how == 2 and isinstance(value, bytes) and value:
        at = chance.randrange(len(value))
        parent[last] = value[:at] + chance.choice([b"", chance.randbytes(1) + value[at + 1:]])
    elif how == 3 and isinstance(value, (bytes, str)):
        parent[last] = (value.decode("latin-1") if isinstance(value, bytes) else value.encode())
    elif how == 4 and isinstance(value, int):
        parent[last] = value + chance.choice([1, -1, 256])
    else:
        parent[last] = junk(chance)
    return tree


def encoded(tree):
    """msgpack; for what msgpack cannot say, the octet that it never uses."""
    try:
        return msgpack.packb(tree)
    except (OverflowError, ValueError, TypeError):
        return b"\xc1"


def packed(tree, chance):
    """msgpack, now and then damaged as no tree can be."""
    octets = encoded(tree)
    how = chance.randrange(24)
    if how == 0:
        return octets + chance.randbytes(chance.choice([1, 9]))
    if how == 1:
        return octets[:chance.randrange(len(octets) + 1)]
    if how == 2:
        return chance.choice([b"\xdd", b"\xdf", b"\xdb", b"\xc6"]) + b"\xff\xff\xff\xff" + octets
    if how == 3 and isinstance(tree, dict) and tree:
        # The first pair twice.
        pair = b"".join(map(encoded, next(iter(tree.items()))))
        return bytes([0x82]) + pair + pair
    if how == 4 and octets:
        at = chance.randrange(len(octets))
        return octets[:at] + chance.randbytes(1) + octets[at + 1:]
    return octets


def some_object(chance, value=b"v"):
    """The canonical bytes of an object of one writer (libdynamo/wire/state_codec.h)."""
    node, birth = chance.randbytes(16), chance.getrandbits(64)
    last = chance.choice([1, 2, 300, 2**64 - 1])
    tree = [1, [[node, birth, 1, last]], [[0, last, False, chance.choice([0, 2**62, -1]), value]]]
    return encoded(changed(tree, chance) if chance.random() < 0.4 else tree)

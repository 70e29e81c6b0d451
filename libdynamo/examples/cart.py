"""The shopping cart of the paper (section 4.4): an item is never lost, whatever fails.

    python3 cart.py NAME [ITEM...]     adds the items, then prints the cart

A cart is one item a line. Concurrent writes leave siblings, and each reader takes their union.
"""
import sys
import time

import dynamo


def union_of(values: list[bytes]) -> bytes:
    items = {item for value in values for item in value.splitlines()}
    return b"".join(item + b"\n" for item in sorted(items))


def add(client: dynamo.Client, key: str, item: str) -> None:
    for tries_left in reversed(range(10)):
        try:
            cart = client.get(key)
            client.put(key, union_of([*cart.values, item.encode()]), context=cart.context)
            return
        except dynamo.Error:
            # To add an item twice does no harm, so even a write that may be applied is repeated.
            if not tries_left:
                raise
            time.sleep(0.1)


def main(name: str, *items: str) -> None:
    with dynamo.Client() as client:
        for item in items:
            add(client, f"cart:{name}", item)
        sys.stdout.buffer.write(union_of(client.get(f"cart:{name}").values))


if __name__ == "__main__":
    try:
        main(*sys.argv[1:] or sys.exit(__doc__))
    except dynamo.Error as error:
        sys.exit(f"cart: {error}")

"""Batches of requests over dynamo-wire(7), for experiments that look at each reply."""
import time

from dynamo_client import Client, Silence, Unreachable


class Nodes:
    """A client of each address. It never sends a request again."""

    def __init__(self, addresses, timeout=10):
        self.clients = [Client(address, patience=timeout) for address in addresses]
        self.timeout = timeout

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for client in self.clients:
            client.close()

    def ask(self, node, op, bodies):
        """Returns the body of each reply, or None for a request that failed."""
        client = self.clients[node % len(self.clients)]
        results = []
        try:
            requests = client.submit_batch([(op, body) for body in bodies]) if bodies else []
            deadline = time.monotonic() + self.timeout
            for request in requests:
                reply = client.reply(request, deadline - time.monotonic())
                results.append(None if reply.code else reply.body)
        except (Silence, Unreachable):
            results += [None] * (len(bodies) - len(results))
        return results

    def get(self, node, keys):
        return self.ask(node, "get", [{"key": key} for key in keys])

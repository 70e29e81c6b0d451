"""Connections through a relay that can hold them: what was sent arrives late, unchanged, in order.

Unlike a blackhole route, the relay holds one direction alone, and still delivers what a sender has
left behind when it closed its connection.
"""
import asyncio
import contextlib
import glob
import os
import pathlib
import threading

from cluster import Node, eventually, free_base_port

CLIENTS = "clients"  # the name of whoever connects to a client port
REQUESTS, REPLIES = "requests", "replies"  # from the side that has connected, and to it


def owner_of(port, nodes):
    """Returns the name of the node whose process has connected from this port, or None."""
    rows = (line.split() for table in glob.glob("/proc/net/tcp*")
            for line in pathlib.Path(table).read_text(encoding="ascii").splitlines())
    sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
    for node in nodes:
        for descriptor in glob.glob(f"/proc/{node.process.pid}/fd/*") if node.process else ():
            with contextlib.suppress(OSError):
                if os.readlink(descriptor) in sockets:
                    return node.name
    return None


class Relay:
    """Runs in a thread. A link is (who has connected, to which node, REQUESTS or REPLIES)."""

    def __init__(self):
        self.nodes = []
        self.held = frozenset()
        self.trigger = None  # a pattern: the first link that carries it is held from there on
        self.waiting = 0  # connections with held bytes
        self.changed = asyncio.Event()
        self.servers = []
        self.tasks = set()
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def close(self):
        self._call(self._close())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def listen(self, node, address, target, opener=None):
        """Passes connections to `address` on to `target`. Without `opener` they come from nodes."""
        def accept(reader, writer):
            task = self.loop.create_task(self._serve(reader, writer, node, target, opener))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

        self.servers.append(self._call(asyncio.start_server(accept, *address.split(":"))))

    def hold(self, links):
        """Holds exactly these links from now on."""
        self._call(self._hold(frozenset(links)))

    def heal(self):
        """Returns when everything that was held is on its way."""
        self.hold(())
        eventually(lambda: not self.waiting, "the relay delivers")

    def _call(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    async def _close(self):
        for server in self.servers:
            server.close()
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)

    async def _hold(self, links):
        self.held = links
        self.changed.set()
        self.changed = asyncio.Event()

    async def _serve(self, reader, writer, node, target, opener):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            # The address is gone if the sender has reset the connection already.
            if sender := writer.get_extra_info("peername"):
                opener = opener or owner_of(sender[1], self.nodes)
            if not opener:
                return
            far_reader, far_writer = await asyncio.open_connection(*target.split(":"))
            with contextlib.closing(far_writer):
                await asyncio.gather(self._copy(reader, far_writer, (opener, node.name, REQUESTS)),
                                     self._copy(far_reader, writer, (opener, node.name, REPLIES)))

    async def _copy(self, reader, writer, link):
        # A stream forgets its buffer when the connection is reset, so a queue keeps the bytes.
        pieces = asyncio.Queue()

        async def receive():
            with contextlib.suppress(OSError):
                while piece := await reader.read(1 << 16):
                    pieces.put_nowait(piece)
            pieces.put_nowait(b"")

        async def deliver():
            while True:
                piece = await pieces.get()
                if self.trigger and self.trigger.search(piece):
                    self.trigger = None
                    self.held |= {link}
                self.waiting += 1
                while link in self.held:
                    await self.changed.wait()
                self.waiting -= 1
                if writer.is_closing():
                    return
                if not piece:
                    with contextlib.suppress(OSError):
                        writer.write_eof()
                    return
                writer.write(piece)

        await asyncio.gather(receive(), deliver())


class RelayedNode(Node):
    """Its peers reach it through the relay; `for_clients`: so do clients of the library."""

    def __init__(self, cluster, number, relay, for_clients=True):
        super().__init__(cluster, number)
        port = free_base_port(1)
        self.advertised = f"127.0.0.1:{port}" if for_clients else self.client_address
        self.advertised_peer = f"127.0.0.1:{port + 1}"
        relay.nodes.append(self)
        relay.listen(self, self.advertised_peer, self.peer_address)
        if for_clients:
            relay.listen(self, self.advertised, self.client_address, CLIENTS)

    def command(self):
        return [*super().command(), "--advertise", self.advertised,
                "--advertise-peer", self.advertised_peer]


def cannot_send(node, nodes):
    """The links of a node that hears its peers, and reaches none."""
    return [(node.name, other.name, REQUESTS) for other in nodes if other is not node]

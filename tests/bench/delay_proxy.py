"""Proxies on loopback that delay what passes them, in both directions."""
import asyncio
import threading


async def delayed(reader, writer, delay):
    loop = asyncio.get_running_loop()
    queue = asyncio.Queue()

    async def deliver():
        while True:
            due, data = await queue.get()
            await asyncio.sleep(due - loop.time())
            if not data:
                return writer.close()
            writer.write(data)

    delivering = asyncio.create_task(deliver())
    data = True
    while data:
        try:
            data = await reader.read(1 << 16)
        except ConnectionError:
            data = b""
        queue.put_nowait((loop.time() + delay, data))
    await delivering


class DelayProxies:
    def __init__(self, seconds):
        self.seconds, self.loop = seconds, asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def start(self, port, target):
        async def serve(reader, writer):
            try:
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target)
            except ConnectionError:
                return writer.close()
            await asyncio.gather(delayed(reader, far_writer, self.seconds), delayed(far_reader, writer, self.seconds))

        asyncio.run_coroutine_threadsafe(asyncio.start_server(serve, "127.0.0.1", port), self.loop).result()

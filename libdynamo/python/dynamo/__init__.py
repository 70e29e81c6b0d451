"""Client of the Dynamo key-value store. See libdynamo-python(3).

    with dynamo.Client("127.0.0.1:7100") as client:
        client.put("greeting", "hello")
        print(client.value("greeting"))
"""
from ._asyncio import AsyncClient, AsyncCursor
from ._blocking import Client, Cursor
from ._calls import Got, Lock
from ._native import Conflict, Error

__all__ = ["AsyncClient", "AsyncCursor", "Client", "Conflict", "Cursor", "Error", "Got", "Lock"]

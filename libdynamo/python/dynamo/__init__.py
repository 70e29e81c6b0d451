"""Client of the Dynamo key-value store. See libdynamo-python(3).

    with dynamo.Client("127.0.0.1:7100") as client:
        client.require("session:", last_write_wins=True)
        client.put("session:7", "anna", ttl=3600)
        print(client.value("session:7"))
"""
from ._asyncio import AsyncClient, AsyncCursor
from ._blocking import Client, Cursor
from ._calls import BaseClient, BaseCursor, Lock
from ._native import Conflict, Error
from ._native import lib as _lib
from ._values import Got, Version

__all__ = ["AsyncClient", "AsyncCursor", "BaseClient", "BaseCursor", "Client", "Conflict", "Cursor",
           "Error", "Got", "Lock", "Version"]
__version__: str = _lib.dynamo_version().decode()

# help() and tracebacks show the names that programs use.
for _name in __all__:
    globals()[_name].__module__ = __name__

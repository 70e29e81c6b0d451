"""A method of a client is a generator that yields what it waits for. The clients drive it."""
import functools
import inspect
import typing
from collections.abc import Awaitable, Callable, Generator
from typing import Any, TypeVar

from ._native import Call

T = TypeVar("T")
# An awaitable comes from a function of the program, and its result is sent back.
Steps = Generator[Call | Awaitable[Any], Any, T]


def describe(method: Callable[..., Any], start: Callable[..., Any]) -> None:
    """Makes help() show the method as callers see it."""
    functools.update_wrapper(method, start)
    signature = inspect.signature(start)
    result = typing.get_args(signature.return_annotation)[-1]
    client, *others = signature.parameters.values()
    method.__annotations__ = {one.name: one.annotation for one in others} | {"return": result}
    vars(method)["__signature__"] = signature.replace(
        parameters=[client.replace(name="self", annotation=client.empty), *others],
        return_annotation=result)

"""Keeps the released name of an argument working after it is renamed."""

import functools
import inspect
from collections.abc import Callable
from typing import Any

Method = Callable[..., Any]


def renamed(old: str, new: str) -> Callable[[Method], Method]:
    """Makes a method accept the keyword `old` in place of `new`."""

    def decorate(method: Method) -> Method:
        def translate(keywords: dict[str, Any]) -> dict[str, Any]:
            if old in keywords and new in keywords:
                raise TypeError(f"{method.__name__}() got both {new} and its old spelling {old}; pass only {new}")
            return {new if name == old else name: value for name, value in keywords.items()}

        def call(*arguments: Any, **keywords: Any) -> Any:
            return method(*arguments, **translate(keywords))

        async def call_async(*arguments: Any, **keywords: Any) -> Any:
            return await call(*arguments, **keywords)

        # `unittest.mock` and other callers ask whether a method is a coroutine function.
        return functools.wraps(method)(call_async if inspect.iscoroutinefunction(method) else call)

    return decorate

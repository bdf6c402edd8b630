"""Prints the public declarations of the installed Python SDK, for `released.pins`."""

import inspect
import json
import re
from collections.abc import Callable, Iterator
from enum import Enum
from typing import Any, Literal, TypeVar, Union, Unpack, get_args, get_origin, is_typeddict

import paycore

from .pins import Declaration, Member

Declarations = Iterator[tuple[str, Declaration]]

SPECIAL_METHODS = ("__init__", "__enter__", "__exit__", "__aenter__", "__aexit__")


def type_text(annotation: object) -> str:
    """A type without module names, so that a private module may be renamed."""
    if get_origin(annotation) is Unpack:
        return f"Unpack[{type_text(*get_args(annotation))}]"
    if isinstance(annotation, TypeVar):
        # The pins have one spelling, whether the variable is declared by `TypeVar` or in brackets.
        return f"~{annotation.__name__}"
    text = getattr(annotation, "__forward_arg__", None) or inspect.formatannotation(annotation)
    return re.sub(r"(\w+\.)+", "", text)


def describe_function(name: str, function: Callable[..., object]) -> Declarations:
    """The private types of the parameters, and then the function."""
    signature = inspect.signature(function)
    parameters = []
    for position, parameter in enumerate(one for one in signature.parameters.values() if one.name != "self"):
        prefix = {
            parameter.POSITIONAL_ONLY: f"{position}/",
            parameter.POSITIONAL_OR_KEYWORD: f"{position}:",
            parameter.KEYWORD_ONLY: "",
            parameter.VAR_POSITIONAL: "*",
            parameter.VAR_KEYWORD: "**",
        }[parameter.kind]
        required = parameter.default is parameter.empty and "*" not in prefix
        parameters.append(Member(name=prefix + parameter.name, type=type_text(parameter.annotation), required=required))
        # The types of keyword options and of headers are not exported, but callers depend on them.
        for part in (parameter.annotation, *get_args(parameter.annotation)):
            if inspect.isclass(part) and part.__module__.startswith("paycore._"):
                yield from describe(part.__name__, part)
    awaitable = "awaitable " if inspect.iscoroutinefunction(function) else ""
    yield name, {"parameters": parameters, "returns": awaitable + type_text(signature.return_annotation)}


def describe_class(name: str, value: type) -> Declarations:
    bases = [base.__name__ for base in value.__mro__[1:] if base.__name__ in paycore.__all__ or base is Exception]
    facts = [f"extends {base}" for base in bases]
    facts += [f"{field} {type_text(annotation)}" for field, annotation in inspect.get_annotations(value).items()]
    if issubclass(value, Exception):
        facts += [f"attribute {attribute}" for attribute in vars(value("")) if not attribute.startswith("_")]
    yield name, {"facts": facts}
    for method, function in inspect.getmembers(value, inspect.isfunction):
        if function.__module__.startswith("paycore") and (method in SPECIAL_METHODS or not method.startswith("_")):
            yield from describe_function(f"{name}.{method}", function)


def describe_dictionary(name: str, value: Any) -> Declarations:
    fields = []
    for field, annotation in value.__annotations__.items():
        # `__required_keys__` does not see a `NotRequired` in a postponed annotation.
        text, is_optional = re.subn(r"^NotRequired\[(.*)\]$", r"\1", type_text(annotation))
        fields.append(Member(name=field, type=text, required=field in value.__required_keys__ and not is_optional))
    yield name, {"fields": fields}


def describe(name: str, value: Any) -> Declarations:
    if inspect.ismodule(value):
        yield name, {}
        aliases = inspect.get_annotations(value)
        for member, item in vars(value).items():
            if is_typeddict(item) or member in aliases:
                yield from describe(member, item)
    elif is_typeddict(value):
        yield from describe_dictionary(name, value)
    elif inspect.isfunction(value):
        yield from describe_function(name, value)
    elif inspect.isclass(value) and issubclass(value, Enum):
        yield name, {"facts": [f"{member.name} {member.value}" for member in value]}
    elif inspect.isclass(value) and value.__module__.startswith("paycore"):
        yield from describe_class(name, value)
    else:
        is_choice = get_origin(value) in (Literal, TypeVar, Union, type(int | str))
        yield name, {"facts": [type_text(choice) for choice in (get_args(value) if is_choice else [value])]}


if __name__ == "__main__":
    print(json.dumps(dict(one for name in paycore.__all__ for one in describe(name, getattr(paycore, name)))))

"""Finds Regent's classes in its source. Importing every module would run commands, and would miss the classes inside functions."""

import ast
import builtins
import importlib.util
import pkgutil
from collections.abc import Iterator
from functools import cache, cached_property
from pathlib import Path

Method = ast.FunctionDef | ast.AsyncFunctionDef


class Module:
    def __init__(self, name: str, text: str) -> None:
        self.name = name
        self.text = text

    @cached_property
    def nodes(self) -> list[ast.AST]:
        return list(ast.walk(ast.parse(self.text)))

    @cached_property
    def classes(self) -> list[ast.ClassDef]:
        return [node for node in self.nodes if isinstance(node, ast.ClassDef)]

    @cached_property
    def imports(self) -> dict[str, str]:
        """The full name of everything that the module imports, by its local name."""
        names = {}
        for node in self.nodes:
            if isinstance(node, ast.Import):
                for alias in node.names:
                    top = alias.name.partition(".")[0]
                    names[alias.asname or top] = alias.name if alias.asname else top
            elif isinstance(node, ast.ImportFrom):
                parent = importlib.util.resolve_name("." * node.level + (node.module or ""), self.name.rpartition(".")[0])
                names |= {alias.asname or alias.name: f"{parent}.{alias.name}" for alias in node.names}
        return names

    def bases(self, definition: ast.ClassDef) -> list[type]:
        """Imports the base classes. It omits a base that a variable holds, because that is known only at run time."""
        known = {name: f"builtins.{name}" for name in vars(builtins)}
        known |= {each.name: f"{self.name}.{each.name}" for each in self.classes} | self.imports
        parts = (ast.unparse(base).partition("[")[0].partition(".") for base in definition.bases)
        bases = (pkgutil.resolve_name(known[head] + dot + rest) for head, dot, rest in parts if head in known)
        # NamedTuple and TypedDict are functions.
        return [base for base in bases if isinstance(base, type)]


@cache
def package_modules() -> list[Module]:
    package = Path(__file__).parents[1]
    files = sorted(package.rglob("*.py"))
    return [Module(".".join(file.relative_to(package.parent).with_suffix("").parts), file.read_text()) for file in files]


def inherited_names(definition: ast.ClassDef) -> Iterator[str]:
    """What the class claims to inherit: its `@override` methods, and the traits that it gives a `@default`."""
    for method in (node for node in definition.body if isinstance(node, Method)):
        for decorator in method.decorator_list:
            match decorator:
                case ast.Name("override"):
                    yield method.name
                case ast.Call(ast.Name("default"), [ast.Constant(str(trait))]):
                    yield trait


def defines(owner: object, name: str) -> bool:
    """For a class, an attribute that its methods assign to `self` counts too."""
    return hasattr(owner, name) or any(name in vars(each).get("__static_attributes__", ()) for each in getattr(owner, "__mro__", ()))

"""Each package's docstring lists what it may import from this distribution, besides its own modules."""

import ast
import re
from importlib.util import resolve_name
from pathlib import Path

import pytest

SOURCES = Path(__file__).parents[1] / "src"
PACKAGES = sorted({file.parent.relative_to(SOURCES).as_posix().replace("/", ".") for file in SOURCES.rglob("*.py")})


def allowed_imports(docstring):
    names = re.search(r"^May import: (.*)\.$", docstring, re.MULTILINE | re.DOTALL)[1].replace(",", " ").split()
    return [name if name.startswith("regent") else f"regent_jupyter.{name}" for name in names if name != "nothing"]


def imported_names(source, package):
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{module}.{alias.name}" for alias in node.names)


def violations(source, package, allowed):
    def is_within(name, parent):
        return f"{name}.".startswith(f"{parent}.")

    def is_allowed(name):
        # A subpackage has a list of its own, so it does not count as a part of its parent.
        owner = max((each for each in PACKAGES if is_within(name, each)), key=len, default=None)
        return owner == package or any(is_within(name, parent) for parent in allowed)

    return [name for name in imported_names(source, package) if name.startswith("regent") and not is_allowed(name)]


@pytest.mark.parametrize("package", PACKAGES)
def test_a_package_imports_only_what_its_docstring_allows(package):
    folder = SOURCES / package.replace(".", "/")
    allowed = allowed_imports(ast.get_docstring(ast.parse((folder / "__init__.py").read_text())))
    assert {file.name: found for file in folder.glob("*.py") if (found := violations(file.read_text(), package, allowed))} == {}


@pytest.mark.parametrize(
    "line",
    [
        "from regent_jupyter.outputs import merge",
        "from ..outputs.merge import merge",
        "def f(): import regent_jupyter.server",
        "import regent_backup",
        "from regent_jupyter.packages import hook",
    ],
)
def test_an_import_that_is_not_listed_is_found(line):
    assert len(violations(line, "regent_jupyter.contents", allowed_imports("Text.\n\nMay import: container,\npackages.layout."))) == 1

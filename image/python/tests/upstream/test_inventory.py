"""A new reliance on upstream internals fails here until regent_jupyter/upstream/inventory.py lists it."""

import ast
from pathlib import Path

import pytest

from regent_jupyter.upstream import inventory
from regent_jupyter.upstream.source import Method, Module, defines, inherited_names, package_modules

EXEMPT = Path(__file__).parents[3] / "rootfs/usr/lib/regent/python"
MODULES = {
    **{module.name.removeprefix("regent_jupyter.").removesuffix(".__init__"): module for module in package_modules()},
    **{file.name: Module(file.stem, file.read_text()) for file in EXEMPT.glob("*.py")},
}
# The standard library documents these, although they have an underscore or are assigned to.
DOCUMENTED = {"_asdict", "_exit", "_fields", "_replace", "_thread"}
DOCUMENTED |= set("argv check_hostname executable external_attr file_size minimum_version num_tickets returncode timeout".split())
# A ZeroMQ socket refuses an option that it does not know.
SOCKET_OPTIONS = {"hwm", "identity", "linger", "reconnect_ivl", "reconnect_ivl_max"}


def is_private(name):
    return name.startswith("_") and not name.endswith("__")


def members(definition):
    """The methods and attributes that a class defines itself."""
    for node in definition.body:
        if isinstance(node, Method):
            yield node.name
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            yield from (each.id for each in ast.walk(node) if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store))
    yield from (node.attr for node in attributes_of_self(definition) if isinstance(node.ctx, ast.Store))


def attributes_of_self(definition):
    return [node for node in ast.walk(definition) if isinstance(node, ast.Attribute) and getattr(node.value, "id", "") == "self"]


@pytest.fixture(scope="module")
def own():
    """The members of all of Regent's classes, and those of them that the build checks by their decorator."""
    classes = [definition for module in MODULES.values() for definition in module.classes]
    return {name for each in classes for name in members(each)}, {name for each in classes for name in inherited_names(each)}


def through_subclasses(module, decorated):
    for definition in module.classes:
        upstream = [each for base in module.bases(definition) for each in base.__mro__ if not each.__module__.startswith("regent")]
        methods = {node.name for node in definition.body if isinstance(node, Method)}
        private = {node.attr for node in attributes_of_self(definition) if is_private(node.attr)} if upstream else set()
        names = {*members(definition), *private} - (decorated - methods) - set(inherited_names(definition))
        yield from (name for name in names if not name.endswith("__") and any(defines(each, name) for each in upstream))


def through_other_objects(module, own_members):
    for node in module.nodes:
        match node:
            case ast.Attribute(_, "__dict__") | ast.Call(ast.Name("setattr")) | ast.Subscript(ast.Call(ast.Name("vars")), _, ast.Store()):
                yield "a monkeypatch without patch.replace"
            case ast.Call(ast.Name("replace"), [_, ast.Constant(str(name)), _]):
                yield name
            case ast.Call(ast.Name("getattr" | "hasattr") | ast.Attribute(attr="set_trait"), arguments):
                yield from (each.value for each in arguments if isinstance(each, ast.Constant) and is_private(str(each.value)))
            case ast.Attribute(attr=name) if is_private(name) or isinstance(node.ctx, ast.Store):
                is_imported = not module.imports.get(ast.unparse(node).partition(".")[0], "regent").startswith("regent")
                if is_imported or name not in own_members:
                    yield name
    for path in module.imports.values():
        if not path.startswith("regent"):
            yield from filter(is_private, path.split("."))


def undeclared(user, module, own):
    uses = [use for use in (*inventory.REQUIRED, *inventory.PATCHED_IF_INSTALLED) if use.user == user]
    declared = {word for use in uses for word in (*use.names.split(), *use.owner.partition(":")[0].split("."))}
    return {*through_subclasses(module, own[1]), *through_other_objects(module, own[0])} - declared - DOCUMENTED - SOCKET_OPTIONS


def test_the_inventory_lists_every_use(own):
    found = {user: undeclared(user, module, own) for user, module in MODULES.items() if user != "upstream.patch"}
    assert {user: names for user, names in found.items() if names} == {}, "list these in upstream/inventory.py"


def test_the_inventory_lists_no_name_that_its_user_has_dropped():
    uses = [use for use in (*inventory.REQUIRED, *inventory.PATCHED_IF_INSTALLED) if not use.user.endswith("_config.py")]
    assert [(use.user, name) for use in uses for name in use.names.split() if name not in MODULES[use.user].text] == []


@pytest.mark.parametrize(
    ("source", "name"),
    [
        ("class A(web.RequestHandler):\n def f(self): return self._headers_written", "_headers_written"),
        ("class A(web.RequestHandler):\n def f(self): self.path_args = []", "path_args"),
        ("class A(web.RequestHandler):\n def flush(self): pass", "flush"),
        ("def f(handler): return handler._write_buffer", "_write_buffer"),
        ("def f(handler): return getattr(handler, '_write_buffer', None)", "_write_buffer"),
        ("def f(module): module.pushd = None", "pushd"),
        ("from tornado.web import _ArgDefaultMarker", "_ArgDefaultMarker"),
        ("web.RequestHandler.get = None", "get"),
        ("replace(web, 'authenticated', None)", "authenticated"),
        ("web.__dict__.update(authenticated=None)", "a monkeypatch without patch.replace"),
        ("setattr(web, 'authenticated', None)", "a monkeypatch without patch.replace"),
        ("vars(web)['authenticated'] = None", "a monkeypatch without patch.replace"),
    ],
)
def test_a_use_that_is_not_listed_is_found(source, name, own):
    assert undeclared("new", Module("regent_jupyter.new", f"from tornado import web\n{source}"), own) == {name}


def test_only_the_build_imports_the_check():
    paths = {path for user, module in MODULES.items() if not user.startswith("upstream") for path in module.imports.values()}
    assert {path.split(".")[2] for path in paths if path.startswith("regent_jupyter.upstream.")} == {"patch"}

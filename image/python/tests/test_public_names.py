# @tags ci
"""The names that users, stored data, the daemon and the image's own scripts take from the wheel. None of them may disappear."""

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.installation import CHECKOUT, PROJECT, ROOTFS, SYSTEM_PYTHON, installation  # noqa: F401

MODULES = "/usr/lib/regent/python"
UNTIL_MAIN = Path(__file__).with_name("support") / "until_main.py"

# What stored pickles name in regent_checkpoint. A function has the number of arguments that they pass.
PICKLED_CLASSES = ["records.Entry", "records.Head", "records.Snapshot"]
PICKLED_FUNCTIONS = {
    "arrays.make_array": 5,
    "arrays.make_view": 7,
    "arrays.set_attributes": 2,
    "arrays.set_index_references": 2,
    "arrays.set_items": 2,
    "columns.make_column": 1,
    "columns.make_frame": 2,
    "definitions.make_cached_function": 2,
    "definitions.make_class": 4,
    "definitions.make_function": 5,
    "definitions.make_instance": 3,
    "definitions.set_cell": 2,
    "definitions.set_class": 2,
    "definitions.set_dictionary": 2,
    "definitions.set_enum": 2,
    "definitions.set_function": 2,
    "pickling.make_container": 2,
    "pickling.make_dictionary_view": 2,
}

# The files that the daemons of this and the last release run by path, with their interpreter flags.
RUN_BY_DAEMONS = {
    "regent_snapshot.py": "-ISEB",
    "regent_backup.py": "-ISEB",
    "regent_etcd_usage.py": "-ISEB",
    "regent_stale_mount.py": "-IS",
    "regent_kernel_check.py": "-B",
}

# What earlier releases left in the environment on the share, and the module that each file imports.
PATH_FILES = {
    "regent.pth": (f"{MODULES}\nimport regent_pip\n", "regent_pip"),
    "regent_site.pth": (f'import os; os.path.exists("{MODULES}/regent_site.py") and __import__("regent_site")\n', "regent_site"),
}


def image_scripts():
    """The text of each script and configuration file of the image, by path."""
    paths = [*ROOTFS.rglob("*"), *ROOTFS.with_name("commands").iterdir()]
    files = [path for path in sorted(paths) if path.is_file() and not path.is_symlink() and "__pycache__" not in path.parts]
    return {path: path.read_text() for path in files}


def dotted_names(source):
    """The names in Regent's modules that the source imports, takes as attributes of an import, or configures as strings."""
    nodes = list(ast.walk(ast.parse(source)))
    bound = {}
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
            bound |= {alias.asname or alias.name: alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            bound |= {alias.asname or alias.name: f"{node.module}.{alias.name}" for alias in node.names}
        elif isinstance(node, ast.Constant) and re.fullmatch(r"regent_[\w.]+", str(node.value)):
            # A string is a class of Jupyter's configuration, or an IPython extension.
            yield node.value if "." in node.value else f"{node.value}.load_ipython_extension"
    yield from bound.values()
    for node in nodes:
        if isinstance(node, ast.Attribute) and (owner := ast.unparse(node.value)) in bound:
            yield f"{bound[owner]}.{node.attr}"


SCRIPTS = image_scripts()
NAMES = {
    name
    for path, text in SCRIPTS.items()
    if path.suffix == ".py" or re.match(r"#!.*python", text)
    for name in dotted_names(text)
    if name.startswith("regent")
} | {name for text in SCRIPTS.values() for name in re.findall(r'__import__\("(regent[\w.]*)"\)', text)}
PATHS = {path for text in SCRIPTS.values() for path in re.findall(r"/usr/lib/regent/((?:python|libexec|bin)/[\w/.-]*\w)", text)}
# The flags, the file or module, and whether the script sets PYTHONPATH. The other scripts that use -m change to the modules' folder.
COMMANDS = {
    (flags, file or f"-m {module}", f"PYTHONPATH={MODULES}" in text)
    for text in SCRIPTS.values()
    for flags, file, module in re.findall(rf"python3? (-\w+) (?:{MODULES}/([\w/.]+)|-m (regent[\w.]+))", text)
}


@pytest.fixture(scope="module")
def modules(installation):  # noqa: F811
    return installation / "python"


def run(python, *arguments, **options):
    result = subprocess.run([python, *arguments], capture_output=True, text=True, **{"env": {}} | options)
    assert (result.returncode, result.stderr) == (0, "")
    return result.stdout


def run_with_packages(modules, program, *arguments, home):
    """Runs the program with the image's packages and the wheel, but without the checkout."""
    prelude = f"import sys; sys.path = [{str(modules)!r}, *(path for path in sys.path if not path.startswith({f'{PROJECT.parent}/'!r}))]\n"
    environment = {"HOME": str(home), "REGENT_PACKAGES_ROOT": str(home)}
    return run(sys.executable, "-I", "-c", prelude + program, *arguments, env=environment)


def assert_reaches_main(modules, flags, *program, **options):
    python = SYSTEM_PYTHON if "S" in flags else sys.executable
    # exit_guard takes two numbers.
    files = run(python, flags, "-c", UNTIL_MAIN.read_text(), *program, "0", "0", **options).splitlines()
    assert files and [file for file in files if not Path(file).is_relative_to(modules)] == []


def test_a_notebook_can_load_the_extension_and_call_save(modules, tmp_path):
    """Outside a kernel, each of them imports the whole implementation and then refuses."""
    program = """
import regent
from IPython.core.interactiveshell import InteractiveShell
shell = InteractiveShell.instance()
for call in (lambda: shell.run_line_magic("load_ext", "regent"), regent.save, lambda: regent.unload_ipython_extension(shell)):
    try:
        call()
    except Exception as error:
        print(error)
"""
    assert run_with_packages(modules, program, home=tmp_path).splitlines() == ["checkpoints need a kernel that Jupyter started"] * 3


def test_what_stored_pickles_name_exists_and_takes_their_arguments(modules, tmp_path):
    program = f"""
import inspect, pickle
def load(name):
    module, _, attribute = name.partition(".")
    return pickle.loads(f"cregent_checkpoint.{{module}}\\n{{attribute}}\\n.".encode())
for name in {PICKLED_CLASSES}:
    print(load(name).__module__, load(name).__name__, sep=".")
for name, count in {PICKLED_FUNCTIONS}.items():
    inspect.signature(load(name)).bind(*range(count))
    print(load(name).__module__, load(name).__name__, sep=".")
"""
    # After a rollback, the earlier release reads what this one wrote, so each name must also stay defined in its module.
    expected = [f"regent_checkpoint.{name}" for name in [*PICKLED_CLASSES, *PICKLED_FUNCTIONS]]
    assert run_with_packages(modules, program, home=tmp_path).split() == expected


@pytest.mark.parametrize(("file", "flags"), RUN_BY_DAEMONS.items())
def test_a_file_that_a_daemon_runs_gets_past_its_imports(modules, tmp_path, file, flags):
    assert_reaches_main(modules, flags, modules / file, cwd=tmp_path)


@pytest.mark.parametrize(("flags", "program", "has_pythonpath"), sorted(COMMANDS))
def test_a_program_that_a_script_of_the_image_runs_gets_past_its_imports(modules, tmp_path, flags, program, has_pythonpath):
    if not program.startswith("-m"):
        assert_reaches_main(modules, flags, modules / program, cwd=tmp_path)
    elif has_pythonpath:
        assert_reaches_main(modules, flags, *program.split(), cwd=tmp_path, env={"PYTHONPATH": str(modules)})
    else:
        assert_reaches_main(modules, flags, *program.split(), cwd=modules)


def test_the_path_files_that_earlier_releases_left_on_the_share_import_their_modules(modules, tmp_path):
    for name, (text, _) in PATH_FILES.items():
        (tmp_path / name).write_text(text.replace(MODULES, str(modules)))
    imported = run(SYSTEM_PYTHON, "-IS", "-c", "import site, sys; site.addsitedir(sys.argv[1]); print(*sys.modules)", tmp_path).split()
    assert {module for _, module in PATH_FILES.values()} <= set(imported)


def test_every_path_that_a_script_of_the_image_names_exists(installation):  # noqa: F811
    assert {"python/regent_standby.py", "bin/regent-packages"} <= PATHS
    assert [path for path in PATHS if not (installation / path).is_file()] == []


def test_every_name_that_a_script_or_an_exempt_module_uses_exists(modules, tmp_path):
    samples = ["kernels.server.setup.CONFIG", "versions.handlers.install", "container.remount"]
    assert {f"regent_jupyter.{name}" for name in samples} <= NAMES
    program = """
import pkgutil
for name in sys.argv[1:]:
    pkgutil.resolve_name(name)
    print(name)
"""
    assert set(run_with_packages(modules, program, *sorted(NAMES), home=tmp_path).split()) == NAMES


def test_every_forwarding_module_is_needed():
    needed = {*RUN_BY_DAEMONS, *(f"{module}.py" for _, module in PATH_FILES.values())}
    folder = PROJECT / "forwarding"
    assert {str(file.relative_to(folder)) for file in folder.rglob("*.py")} <= needed


def test_the_wheel_has_the_exempt_modules_unchanged(modules):
    listed = (CHECKOUT / "test/scripts/exempt.txt").read_text().splitlines()
    exempt = [CHECKOUT / path for path in listed if path.startswith(f"image/rootfs{MODULES}/")]
    assert exempt and [file.name for file in exempt if (modules / file.name).read_bytes() != file.read_bytes()] == []


def test_other_tests_import_the_exempt_modules_from_the_checkout():
    found = run(sys.executable, "-I", "-c", "import importlib.util as u; print(u.find_spec('regent').origin)")
    assert Path(found.strip()).resolve() == ROOTFS / "usr/lib/regent/python/regent.py"

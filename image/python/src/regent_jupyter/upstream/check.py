"""Fails the image build if the installed packages lack something that Regent relies on: `python -m regent_jupyter.upstream.check`."""

import inspect
import json
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from pkgutil import resolve_name
from tempfile import TemporaryDirectory

from . import inventory
from .patch import UnknownVersionError
from .source import Module, defines, inherited_names, package_modules

# src/host/image/own-wheel.ts tells this failure from others by the exit code.
EXIT_MISSING = 65

# Yields what is missing.
Probe = Callable[[], Iterator[str]]


def _missing_bases(module: Module) -> Iterator[str]:
    for definition in module.classes:
        names = list(inherited_names(definition))
        bases = module.bases(definition) if names else []
        for name in names:
            if not any(hasattr(base, name) for base in bases):
                owners = " or ".join(f"{base.__module__}:{base.__name__}" for base in bases)
                yield f"{definition.name} overrides {name}, which {owners} does not have"


def _missing_names(use: inventory.Use) -> Iterator[str]:
    owner = resolve_name(use.owner)
    return (f"{use.owner} has no {name}" for name in use.names.split() if not defines(owner, name))


def _missing_calls(use: inventory.Use) -> Iterator[str]:
    wanted = use.names.split()
    # A code object lists names in the order of their first use.
    if [name for name in inspect.unwrap(resolve_name(use.owner)).__code__.co_names if name in wanted] != wanted:
        yield f"{use.owner} does not call {', then '.join(wanted)}"


def _probe_spare() -> Iterator[str]:
    from regent_jupyter.kernels.spare_app import check_order

    try:
        check_order()
    except UnknownVersionError as error:
        yield str(error)


def _probe_history() -> Iterator[str]:
    """regent_history.py creates IPython's tables itself."""
    from IPython.core.history import HistoryAccessor

    import regent_history

    with TemporaryDirectory() as folder:
        lines = Path(folder, "history.jsonl")
        lines.write_text(json.dumps({"session": "a", "line": 1, "at": 0, "source": "6 * 7"}))
        history = HistoryAccessor(hist_file=regent_history.database(str(lines), folder))
        if list(history.get_range(1)) != [(1, 1, "6 * 7")]:
            yield "IPython does not read the history from its database"


def _probe_checkpoints() -> Iterator[str]:
    from regent_checkpoint.upstream import missing

    yield from missing()


def _probes() -> Iterator[tuple[str, Probe]]:
    for module in package_modules():
        if "@override" in module.text or "@default" in module.text:
            yield module.name, partial(_missing_bases, module)
    for uses, find in ((inventory.REQUIRED, _missing_names), (inventory.CALLED, _missing_calls)):
        for use in uses:
            yield use.user if use.user.endswith(".py") else f"regent_jupyter.{use.user}", partial(find, use)
    yield "regent_jupyter.kernels.spare_app", _probe_spare
    yield "regent_history.py", _probe_history
    yield "regent_checkpoint", _probe_checkpoints


def problems() -> list[str]:
    """One line for each, which begins with the module of Regent that is affected."""
    found = []
    for user, probe in _probes():
        try:
            found += [f"{user}: {problem}" for problem in probe()]
        except Exception as error:
            found.append(f"{user}: {error}")
    return list(dict.fromkeys(found))


if __name__ == "__main__" and (lines := problems()):
    print(*lines, sep="\n", file=sys.stderr)
    sys.exit(EXIT_MISSING)

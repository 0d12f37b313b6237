"""
Checkpoints a notebook's variables to the share, and restores them in the kernel's successor.

Every kernel imports this module, so regent_checkpoint is imported only on use.
"""

from __future__ import annotations

import functools
import json
import os
import re
import shutil
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

FOLDER = Path("/shared/home/.regent/variables")
SETTING = Path("/etc/regent/checkpoints")

# %reload_ext runs this module again.
if "_session" not in globals():
    _kernel_id = ""
    _is_supervised = False
    _initial_environment: dict[str, str] = {}
    _session: Any = None
    _secrets: frozenset[str] = frozenset()


def startup_extensions() -> list[str]:
    """Called by IPython's configuration, before user code can change the arguments or the environment."""
    global _kernel_id, _is_supervised, _initial_environment
    _initial_environment = dict(os.environ)
    for name in os.environ.get("REGENT_SECRET_NAMES", "").split(","):
        _add_secret(os.environ.get(name, ""))
    _watch_getpass()
    for path in map(Path, sys.argv):
        if path.name.startswith("kernel-") and path.suffix == ".json":
            _kernel_id = path.stem.removeprefix("kernel-")
            with suppress(OSError, ValueError):
                _is_supervised = json.loads(path.read_bytes()).get("is_supervised") is True
    files = (FOLDER / f"{_kernel_id}.pickle", FOLDER / f"{_kernel_id}.data")
    is_needed = _kernel_id and (is_on_by_default() or any(map(_may_exist, files)))
    return ["regent_checkpoint"] if is_needed else []


def _add_secret(value: str) -> str:
    global _secrets
    _secrets |= {value.strip()} - {""}
    with suppress(ValueError, RecursionError):
        json.loads(value, object_hook=_add_secret_fields)
    return value


def _add_secret_fields(fields: dict[str, Any]) -> None:
    """A notebook parses a secret such as a service account's key, and then holds its fields instead of its text."""
    for name, value in fields.items():
        if isinstance(value, str) and re.search("(key|secret|password|token)$", name.lower()):
            _add_secret(value)


def _watch_getpass() -> None:
    """Even a kernel without checkpoints is saved before a planned move."""
    kernel: Any = getattr(sys.modules.get("ipykernel.kernelbase"), "Kernel", None)
    if ask := getattr(kernel, "getpass", None):
        kernel.getpass = functools.wraps(ask)(lambda *arguments, **options: _add_secret(ask(*arguments, **options)))


def secrets() -> frozenset[str]:
    """What no checkpoint may contain: the cluster's secrets, and the answers to getpass()."""
    return _secrets


def _may_exist(path: Path) -> bool:
    try:
        path.stat()
    except OSError as error:
        return not isinstance(error, (FileNotFoundError, NotADirectoryError))
    return True


def is_on_by_default() -> bool:
    """Only a supervisor starts a kernel again under its id. One from `jupyter console`, for example, would leave a useless checkpoint."""
    with suppress(OSError):
        return _is_supervised and SETTING.read_text().strip() == "all"
    return False


def kernel_id() -> str:
    return _kernel_id


def session() -> Any:
    global _session
    if _session is None:
        from IPython.core.error import UsageError
        from IPython.core.getipython import get_ipython
        from regent_checkpoint.startup import prepare_imports

        prepare_imports()
        from regent_checkpoint.session import Session
        from regent_checkpoint.store import Store
        from regent_checkpoint.threads import using_process_reserve

        if not _kernel_id:
            raise UsageError("checkpoints need a kernel that Jupyter started")
        # The save for a move may be the first use, and a session starts a thread.
        with using_process_reserve():
            _session = Session(get_ipython(), Store(FOLDER, _kernel_id), _initial_environment)
    return _session


def load_ipython_extension(_shell: object) -> None:
    session().enable()


def unload_ipython_extension(_shell: object) -> None:
    session().disable()


def save() -> dict[str, str]:
    """
    Blocks until a checkpoint is durable, or raises OSError. Returns the reason for each variable that it omits.
    Unlike the save after a cell, it runs the pickling code of every class.
    """
    return session().save()


def exclude(*names: str) -> None:
    """Never saves the variables with these names. Another variable that refers to the same object still saves it."""
    if not all(isinstance(name, str) and name.isidentifier() for name in names):
        raise TypeError('exclude() takes the names of variables, as in regent.exclude("cache")')
    session().exclude(names)


def discard(kernel_id: str) -> None:
    """Deletes a kernel's checkpoint, if it has one."""
    if "/" not in kernel_id:
        with suppress(OSError):
            (FOLDER / f"{kernel_id}.pickle").unlink()
        shutil.rmtree(FOLDER / f"{kernel_id}.data", ignore_errors=True)

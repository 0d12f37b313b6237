"""
Atomic writes for JupyterLab's settings and workspaces. JupyterLab rewrites them in place and has no hook for that. Here its own code
validates and writes into a scratch folder, and the result replaces the real file.
"""

import shutil
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, override

from jupyter_core.paths import jupyter_runtime_dir
from jupyterlab_server import handlers, settings_handler
from jupyterlab_server.settings_utils import save_settings
from jupyterlab_server.workspaces_handler import WorkspacesManager

from regent_jupyter.contents.atomic import replacing
from regent_jupyter.upstream.patch import replace


def install() -> None:
    """Must run before JupyterLab registers its handlers."""
    replace(settings_handler, "save_settings", _save_settings)
    replace(handlers, "WorkspacesManager", _AtomicWorkspacesManager)


class _AtomicWorkspacesManager(WorkspacesManager):
    @override
    def save(self, space_name: str, raw: str) -> Path:
        return _publish(self.workspaces_dir, lambda scratch: WorkspacesManager(scratch).save(space_name, raw))


def _save_settings(schemas_dir: str, settings_dir: str, *args: Any, **kwargs: Any) -> None:
    _publish(Path(settings_dir), lambda scratch: save_settings(schemas_dir, scratch, *args, **kwargs))


def _publish(folder: Path, write: Callable[[str], object]) -> Path:
    """`write` creates one file under a scratch folder. Returns the file of the same relative path under `folder`, which it replaced."""
    with TemporaryDirectory(dir=jupyter_runtime_dir()) as scratch:
        write(scratch)
        [written] = (path for path in Path(scratch).rglob("*") if path.is_file())
        target = folder / written.relative_to(scratch)
        target.parent.mkdir(parents=True, exist_ok=True)
        with replacing(str(target)) as staged:
            shutil.copyfile(written, staged)
    return target

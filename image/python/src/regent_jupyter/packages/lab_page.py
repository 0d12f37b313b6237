"""
Lets a page load only those of the user's prebuilt extensions that prebuilt.py accepts. JupyterLab searches a folder of links to them,
instead of the folder that the packages install into.
"""

import json
import logging
import os
import threading
from contextlib import suppress
from pathlib import Path
from typing import Any

from jsonschema import Draft7Validator
from jupyter_core.paths import jupyter_config_path, jupyter_path
from jupyter_server.base.handlers import FileFindHandler
from jupyter_server.config_manager import recursive_update
from jupyter_server.services.config.manager import ConfigManager
from jupyterlab_server import config

from regent_jupyter.upstream.patch import replace

from . import layout, prebuilt, unsupported
from .distributions import Installed

_LINKS = Path("/run/regent/jupyter/labextensions")
_CONFIG = f"{layout.VENV}/etc/jupyter"

_log = logging.getLogger("ServerApp")
_lock = threading.Lock()
_logged: set[prebuilt.Extension] = set()


def server_config() -> dict[str, Any]:
    """Call this after jupyter_config.py has run."""
    folders = [str(_LINKS) if folder == str(prebuilt.FOLDER) else folder for folder in jupyter_path("labextensions")]
    return {"LabServerApp": {"labextensions_path": folders}}


def update_links() -> None:
    with _lock:
        extensions = prebuilt.review(Installed(), Draft7Validator.check_schema) if prebuilt.folders() else []
        for extension in set(extensions) - _logged:
            if extension.problem:
                _log.warning("JupyterLab does not load the extension %s: %s", extension.name, extension.problem.reason)
            _logged.add(extension)
        wanted = {_LINKS / extension.name for extension in extensions if extension.problem is None}
        present = {*_LINKS.glob("[!@]*"), *_LINKS.glob("@*/*")}
        for link in present - wanted:
            link.unlink()
        for link in wanted - present:
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(prebuilt.FOLDER / link.relative_to(_LINKS))
        if wanted or present:
            # Jupyter remembers where it has found each file, which changes when an extension starts or stops hiding the image's.
            FileFindHandler._static_paths.clear()


def _environment_page_config() -> dict[str, Any]:
    """`jupyter labextension disable` writes here, and so do packages. A package's file may only disable decorations."""
    files = [*sorted(Path(_CONFIG).glob("labconfig/page_config.d/*.json")), *Path(_CONFIG).glob("labconfig/page_config.json")]
    merged: dict[str, Any] = {}
    if files:
        installed = Installed()
        for file in files:
            with suppress(OSError, ValueError, AttributeError, TypeError):
                content = json.loads(file.read_bytes())
                disabled = content.get("disabledExtensions", {})
                disabled = dict.fromkeys(disabled, True) if isinstance(disabled, list) else dict(disabled)
                if installed.owner_of(file) is not None:
                    content, disabled = {}, {name: value for name, value in disabled.items() if name in prebuilt.DECORATIONS}
                recursive_update(merged, content | {"disabledExtensions": disabled})
    return merged


def _static_page_config(*_args: Any, **_kwargs: Any) -> dict[str, Any]:
    # JupyterLab calls this for every page, just before it lists the extensions.
    update_links()
    merged: dict[str, Any] = {}
    for folder in reversed(jupyter_config_path()):
        manager = ConfigManager(read_config_path=[os.path.join(folder, "labconfig")])
        recursive_update(merged, _environment_page_config() if folder == _CONFIG else manager.get("page_config"))
    # The image has these if a cluster listed their packages before that was refused.
    if disabled := [name for name in unsupported.LAB_EXTENSIONS if prebuilt.is_in_image(name)]:
        recursive_update(merged, {"disabledExtensions": dict.fromkeys(disabled, True)})
    return merged


def install() -> None:
    replace(config, "get_static_page_config", _static_page_config)

"""
Decides which of the user's prebuilt JupyterLab extensions a page may load. One that is damaged, lacks its server extension or replaces a
part of JupyterLab could keep every notebook from opening, in every container.
"""

import json
import re
from collections.abc import Callable
from glob import glob
from pathlib import Path
from typing import Any, NamedTuple

from . import layout, unsupported
from .distributions import Installed, normalize

FOLDER = Path(layout.VENV, "share/jupyter/labextensions")
_IMAGE_FOLDERS = [Path(prefix, "share/jupyter/labextensions") for prefix in (layout.IMAGE, f"{layout.ROOT}/usr/local")]
_CORE = Path(layout.IMAGE, "share/jupyter/lab/static/package.json")
_REGENT = "regent"
# The page works without these, and themes replace them.
DECORATIONS = (
    "@jupyterlab/application-extension:logo",
    "@jupyterlab/apputils-extension:announcements",
    "@jupyterlab/apputils-extension:splash",
)
NEEDS_SERVER = "it needs a server extension"


class Problem(NamedTuple):
    reason: str
    # The package that makes the extension work if it is built into the image.
    remedy: str | None = None


class Extension(NamedTuple):
    # Its folder's path below FOLDER.
    name: str
    owner: str | None
    # None if pages load it.
    problem: Problem | None


def folders() -> list[Path]:
    return sorted(file.parent for pattern in ("[!@]*", "@*/*") for file in FOLDER.glob(f"{pattern}/package.json"))


def review(installed: Installed, check_schema: Callable[[Any], None] = lambda _: None) -> list[Extension]:
    """`check_schema` raises if a JSON schema is invalid."""
    core = json.loads(layout.read(str(_CORE)) or "{}")
    extensions = []
    for folder in folders():
        name, owner = str(folder.relative_to(FOLDER)), installed.owner_of(folder / "package.json")
        try:
            manifest = _read_manifest(folder, name, check_schema)
            problem = _conflict(manifest, owner, core) or _missing_part(manifest, owner, installed)
        except Exception as error:
            summary = str(error).partition("\n")[0]
            problem = Problem(f"it is damaged ({type(error).__name__}: {summary})")
        extensions.append(Extension(name, owner, problem))
    return extensions


def is_in_image(name: str) -> bool:
    return any((folder / name / "package.json").exists() for folder in _IMAGE_FOLDERS)


def _read_manifest(folder: Path, name: str, check_schema: Callable[[Any], None]) -> dict[str, Any]:
    """Raises for everything that would make JupyterLab's server fail the request for the page, or for the list of all settings."""
    manifest = _read_json(folder / "package.json")
    if manifest["name"] != name or not isinstance(manifest["version"], str):
        raise ValueError("package.json has the wrong name or version")
    if not (folder / manifest["jupyterlab"]["_build"]["load"]).is_file():
        raise ValueError("its script is missing")
    if isinstance(repository := manifest.get("repository", ""), str | list):
        if "url" in repository:
            raise ValueError("JupyterLab cannot read its repository field")
    elif not isinstance(repository, dict):
        raise ValueError("its repository field is invalid")
    if (folder / "install.json").exists():
        _read_json(folder / "install.json")
    for path in glob("**/schemas/**/*.json", root_dir=folder, recursive=True):
        if Path(path).parent != Path("schemas", name) or f"{name}/{path}".count("schemas/") > 1 or ":" in path:
            raise ValueError(f"{path} is not one of its own settings")
        check_schema(_read_json(folder / path))
    return manifest


def _read_json(file: Path) -> dict[str, Any]:
    if not isinstance(content := json.loads(file.read_text(encoding="utf-8")), dict):
        raise ValueError(f"{file.name} holds no object")
    return content


def _is_passive(manifest: dict[str, Any]) -> bool:
    """Themes, renderers and widget libraries do nothing until a setting or an output asks for them."""
    lab = manifest["jupyterlab"]
    is_renderer = bool(lab.get("mimeExtension")) and not lab.get("extension")
    has_widgets = any(name.startswith("@jupyter-widgets/") for name in manifest.get("dependencies", {}))
    return bool(lab.get("themePath")) or is_renderer or has_widgets


def _admits(versions: str, major: int) -> bool:
    """Whether an npm range admits any release of a major version. An unknown syntax does."""

    def admits(bound: str, number: int, rest: str) -> bool:
        if bound == "<":
            return major < number or (major == number and bool(rest.strip(".0")))
        return major <= number if bound == "<=" else major >= number if bound in (">", ">=") else major == number

    ranges = [re.sub(r"(\S+) - (\S+)", r">=\1 <=\2", each) for each in versions.split("||")]
    bounds = [re.findall(r"(?:^|\s)([<>]?=?)[\s^~v]*(\d+)([.\d]*)", each) for each in ranges]
    return any(all(admits(bound, int(number), rest) for bound, number, rest in each) for each in bounds)


def _conflict(manifest: dict[str, Any], owner: str | None, core: dict[str, Any]) -> Problem | None:
    name, is_passive = manifest["name"], _is_passive(manifest)
    if name in unsupported.LAB_EXTENSIONS:
        return Problem(unsupported.LAB_EXTENSIONS[name])
    # A widget library's two halves must have the same version, and kernels import the user's.
    if name == _REGENT or name in core.get("dependencies", {}) or (is_in_image(name) and not is_passive):
        return Problem("the image's version is used instead")
    wanted = manifest.get("dependencies", {}).get("@jupyterlab/application", "*")
    version = core.get("jupyterlab", {}).get("version")
    # Many themes and widget libraries work although they name an earlier JupyterLab.
    if version and not _admits(wanted, int(version.partition(".")[0])) and (not is_passive or is_in_image(name)):
        return Problem(f"it was built for JupyterLab {wanted}, and this is {version}")
    if disabled := [plugin for plugin in manifest["jupyterlab"].get("disabledExtensions") or [] if plugin not in DECORATIONS]:
        return Problem(f"it disables {disabled[0]}", owner)
    return None


def _missing_part(manifest: dict[str, Any], owner: str | None, installed: Installed) -> Problem | None:
    """A server extension may be in the same package, in a dependency, or in a package that depends on this one."""
    if owner is not None and installed.user[owner].has_server_extension and owner not in installed.image:
        return Problem(NEEDS_SERVER, owner)
    if _is_passive(manifest):
        return None
    declared = normalize(manifest["jupyterlab"].get("discovery", {}).get("server", {}).get("base", {}).get("name", ""))
    if owner is not None:
        dependents = installed.dependents_of(owner)
        for name in (*sorted(dependents), owner):
            if installed.needs_server_extension(name):
                return Problem(NEEDS_SERVER, name if owner in installed.user[name].requires else owner)
    # Templates leave this field in extensions that have no server extension. It then names their own package.
    if declared not in ("", owner, *installed.image):
        return Problem(NEEDS_SERVER, declared)
    if owner is not None and not installed.user[owner].is_requested and not installed.dependents_of(owner):
        return Problem(f"the package that required it was uninstalled; to keep it, run `pip install --force-reinstall --no-deps {owner}`")
    return None

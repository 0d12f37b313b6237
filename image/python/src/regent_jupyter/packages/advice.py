"""Reports which parts of newly installed packages Jupyter does not load, and how to build them into the image."""

import shlex
import socket
from contextlib import suppress
from pathlib import Path

from regent_jupyter.container.hostnames import hostnames

from . import layout, prebuilt, unsupported
from .distributions import Installed
from .errors import warn

_DEFAULT_CLUSTER = "regent"


class Unloaded:
    """What Jupyter leaves out of the packages that are installed now."""

    def __init__(self) -> None:
        self.installed = installed = Installed()
        configs = Path(layout.VENV).glob("etc/jupyter/jupyter_server_config.d/*.json")
        # The packages with code that the server would have to import.
        self.server_code = {installed.owner_of(file) or file.stem for file in configs} - installed.image
        self.server_code |= {name for name, each in installed.user.items() if each.has_exporter} - installed.image - {"nbconvert"}
        self.extensions = {each.name: (each.owner, each.problem) for each in prebuilt.review(installed) if each.problem}
        self.unsupported = installed.user.keys() & unsupported.PACKAGES.keys()


def report(before: Unloaded) -> None:
    """Reports what has been added since `before`."""
    now = Unloaded()
    installed = now.installed
    added = now.unsupported - before.unsupported
    for reason in sorted({unsupported.PACKAGES[name] for name in added}):
        names = ", ".join(sorted(name for name in added if unsupported.PACKAGES[name] == reason))
        warn(f"JupyterLab does not load {names}, which cannot work in a cluster: {reason}.")

    # The image's build would refuse a package that requires an unsupported one, and their other dependencies serve no purpose.
    refused = {name for name in installed.user if installed.with_dependencies(name) & now.unsupported}
    useless = {each for name in refused for each in installed.with_dependencies(name)}
    useless -= {name for name in useless - refused if installed.user[name].is_requested and not installed.dependents_of(name) & refused}
    wanted = now.server_code - before.server_code - useless
    if wanted:
        warn(f"JupyterLab loads the server extensions or exporters of {', '.join(sorted(wanted))} only if they are built into the image.")
    for name, (owner, problem) in now.extensions.items():
        if name not in before.extensions and owner not in useless:
            warn(f"JupyterLab does not load the extension {name}: {problem.reason}.")
            wanted |= {problem.remedy} if problem.remedy else set()
    # A package brings its dependencies into the image.
    implied = {each for name in wanted for each in installed.with_dependencies(name) if name not in installed.with_dependencies(each)}
    if wanted := wanted - implied - useless:
        warn(_instructions(sorted(wanted)))


def _instructions(names: list[str]) -> str:
    cluster = _DEFAULT_CLUSTER
    with suppress(OSError, KeyError):
        cluster = hostnames()[socket.gethostname()].rpartition("-")[0]
    option = "" if cluster == _DEFAULT_CLUSTER else f" --name {cluster}"
    return (
        f"to build {', '.join(names)} into the image, run this where you started the cluster:\n"
        f"    printf '\\n%s\\n' {shlex.join(names)} >> requirements.txt && ./regent apply --requirements requirements.txt{option}\n"
        "  If the cluster has a requirements file already, use that one. On servers, name the file in the cluster file's `requirements`,\n"
        "  and run `./regent deploy` again."
    )

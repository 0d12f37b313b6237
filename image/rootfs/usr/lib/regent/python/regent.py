"""
`%load_ext regent`: a notebook's variables outlive its container. After each cell they are written into the share. The kernel that begins
anew in another container has them back as they were then, and says which it has not.
"""

import glob
import os
import pickle
import socket
import sys
import time
import types

FOLDER = "/shared/home/.regent/variables"
# Of the saved file. A header that names none is format 1.
FORMAT = 1
# A cell waits while they are written.
MOST_BYTES = 256 << 20
KEPT_FOR_S = 30 * 24 * 3600


def file_of_this_kernel(arguments=None, folder=FOLDER):
    """Named after the kernel, whose id is in the name of its connection file and stays the same in the next container."""
    for argument in sys.argv if arguments is None else arguments:
        name = os.path.basename(argument)
        if name.startswith("kernel-") and name.endswith(".json"):
            return os.path.join(folder, f"{name.removeprefix('kernel-').removesuffix('.json')}.pickle")
    return None


def begins_anew():
    """Whether this kernel goes on for one that ended with its container. One that its user restarted begins empty, as everywhere."""
    path = file_of_this_kernel()
    try:
        with open(path, "rb") as file:
            return pickle.load(file)["container"] != socket.gethostname()
    except (OSError, TypeError, EOFError, pickle.UnpicklingError):
        return False


def load_ipython_extension(shell):
    path = file_of_this_kernel()
    if path is None:
        print("regent: only a kernel of Jupyter has an id by which its variables are found again")
        return
    if _stored_format(path) > FORMAT:
        print(f"regent: a newer release wrote {path}; this kernel's variables are neither restored nor saved")
        return
    if begins_anew():
        _bring_back(shell, path)
    shell.events.register("post_run_cell", _Keeper(shell, path))


def _stored_format(path: str) -> int:
    try:
        with open(path, "rb") as file:
            return pickle.load(file).get("format", 1)
    except (OSError, AttributeError, EOFError, pickle.UnpicklingError):
        return FORMAT


def _bring_back(shell, path):
    try:
        with open(path, "rb") as file:
            about = pickle.load(file)
            variables = pickle.load(file)
    except Exception as error:
        variables, about = {}, {"cell": "?", "lost": [f"any ({error})"]}
    shell.user_ns.update(variables)
    lost = f". Not kept: {', '.join(about['lost'])}" if about["lost"] else ""

    def tell(_):
        shell.events.unregister("pre_run_cell", tell)
        back = f"{len(variables)} variables are as they were after cell [{about['cell']}]"
        print(f"regent: this kernel began anew in another container; {back}{lost}")

    shell.events.register("pre_run_cell", tell)


class _Keeper:
    def __init__(self, shell, path):
        self._shell = shell
        self._path = path
        self._written = None
        os.makedirs(os.path.dirname(path), mode=0o700, exist_ok=True)
        for old in glob.glob(os.path.join(os.path.dirname(path), "*.pickle")):
            if time.time() - os.path.getmtime(old) > KEPT_FOR_S:
                os.unlink(old)

    def __call__(self, result):
        variables = {
            name: value
            for name, value in self._shell.user_ns.items()
            if not name.startswith("_") and name not in self._shell.user_ns_hidden and not isinstance(value, types.ModuleType)
        }
        kept, lost = _pickled(variables)
        if len(kept) > MOST_BYTES:
            kept, lost = _pickled({})[0], [f"any: they take {len(kept) >> 20} MB, and {MOST_BYTES >> 20} MB are kept"]
        if (kept, lost) == self._written:
            return
        about = {"format": FORMAT, "container": socket.gethostname(), "cell": result.execution_count, "lost": lost}
        try:
            with open(f"{self._path}.new", "wb", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                pickle.dump(about, file)
                file.write(kept)
            os.replace(f"{self._path}.new", self._path)
            self._written = (kept, lost)
        except OSError as error:
            print(f"regent: the variables are not kept: {error.strerror}", file=sys.stderr)


def _pickled(variables):
    """All in one, so that what two names share they still share; without those that cannot be pickled."""
    import cloudpickle

    try:
        return cloudpickle.dumps(variables), []
    except Exception:
        lost = []
        for name, value in variables.items():
            try:
                cloudpickle.dumps(value)
            except Exception as error:
                lost.append(f"{name} ({type(value).__name__}: {error})")
        names = {words.split(" ")[0] for words in lost}
        return cloudpickle.dumps({name: value for name, value in variables.items() if name not in names}), lost

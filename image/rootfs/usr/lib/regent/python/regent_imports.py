"""
Faster imports from the share, where every component of a path costs round trips to the bricks.

While an import is running, each package folder is opened once and its files are reached relative to that descriptor. Bytecode is kept
only in the container, because compiling is faster than writing to the share. An import still checks each source file on the share, so it
sees what any container changed before the import began.
"""

import _imp
import marshal
import os
import sys
import warnings
from _thread import _local, get_native_id
from importlib import machinery
from importlib.util import spec_from_file_location
from types import CodeType, ModuleType

CACHE = "/home/regent/.cache/regent-bytecode"
_IGNORE_SYNTAX_WARNINGS = ("ignore", None, SyntaxWarning, None, 0)


class _Folders(_local):
    """The open folders of one thread. None outlives the outermost import, so none can pin a dead mount or a replaced package."""

    def __init__(self) -> None:
        self._depth = 0
        self._descriptors: dict[str, int] = {}
        # Folders whose listing has been checked since they were opened.
        self.checked: set[str] = set()

    def __enter__(self) -> None:
        self._depth += 1

    def __exit__(self, *_: object) -> None:
        self._depth -= 1
        if self._depth == 0:
            self.close()

    def close(self) -> None:
        self.checked.clear()
        while self._descriptors:
            os.close(self._descriptors.popitem()[1])

    def open(self, path: str) -> int:
        if path not in self._descriptors:
            parent, _, name = path.rpartition("/")
            base = self._descriptors.get(parent)
            self._descriptors[path] = os.open(path if base is None else name, os.O_PATH | os.O_DIRECTORY, dir_fd=base)
        return self._descriptors[path]

    def stat(self, path: str) -> os.stat_result:
        folder, _, name = path.rpartition("/")
        return os.stat(name, dir_fd=self.open(folder))

    def read(self, path: str) -> bytes:
        folder, _, name = path.rpartition("/")
        with open(os.open(name, os.O_RDONLY, dir_fd=self.open(folder)), "rb", buffering=0) as file:
            return file.readall()


# A block of imports can enter this too, and share open folders like the imports within a package.
open_folders = _Folders()
# Folder -> (modification time, name -> whether it is a folder)
_listings: dict[str, tuple[int, dict[str, bool]]] = {}


def _list(path: str, stem: str) -> dict[str, bool]:
    """Within one import, a listing is checked again only if it lacks `stem`, which a module may just have created."""
    if path in open_folders.checked and (known := _listings.get(path)) and (stem in known[1] or f"{stem}.py" in known[1]):
        return known[1]
    folder = open_folders.open(path)
    modified = os.fstat(folder).st_mtime_ns
    if path not in _listings or _listings[path][0] != modified:
        readable = os.open(".", os.O_RDONLY, dir_fd=folder)
        try:
            with os.scandir(readable) as entries:
                _listings[path] = modified, {entry.name: entry.is_dir() for entry in entries if entry.is_dir() or entry.is_file()}
        finally:
            os.close(readable)
    open_folders.checked.add(path)
    return _listings[path][1]


class _Loader(machinery.SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        with open_folders:
            super().exec_module(module)

    def get_code(self, fullname: str) -> CodeType | None:
        try:
            with open_folders:
                source = open_folders.stat(self.path)
        except OSError:
            return super().get_code(fullname)
        version = ascii((self.path, source.st_ino, source.st_size, source.st_mtime_ns, source.st_ctime_ns, sys.flags.optimize)).encode()
        cached = f"{CACHE}/{_imp.source_hash(0, os.fsencode(self.path)).hex()}"
        try:
            with open(cached, "rb") as file:
                if file.read(len(version)) == version:
                    return marshal.loads(file.read())
        except (OSError, EOFError, ValueError):
            pass
        try:
            with open_folders:
                text = open_folders.read(self.path)
        except OSError:
            return super().get_code(fullname)
        # Elsewhere pip compiles a package, and hides its warnings. catch_warnings() would undo what other threads do to the filters.
        filters: list[object] = warnings.filters  # pyright: ignore[reportAssignmentType]
        filters.insert(0, _IGNORE_SYNTAX_WARNINGS)
        try:
            code = self.source_to_code(text, self.path)
        finally:
            if _IGNORE_SYNTAX_WARNINGS in filters:
                filters.remove(_IGNORE_SYNTAX_WARNINGS)
        _store(cached, version + marshal.dumps(code))
        return code

    # Warnings and tracebacks skip the frames of the import system, which they recognize by this name.
    exec_module.__code__ = exec_module.__code__.replace(co_filename="<frozen importlib._bootstrap_external>")
    get_code.__code__ = get_code.__code__.replace(co_filename="<frozen importlib._bootstrap_external>")


def _store(path: str, content: bytes) -> None:
    staged = f"{path}.{get_native_id()}"
    try:
        os.makedirs(CACHE, exist_ok=True)
        with open(staged, "wb") as file:
            file.write(content)
        os.replace(staged, path)
    except OSError:
        # A full disk only makes the next import slower.
        pass


_LOADERS = (
    (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
    (_Loader, machinery.SOURCE_SUFFIXES),
    (machinery.SourcelessFileLoader, machinery.BYTECODE_SUFFIXES),
)


class _Finder(machinery.FileFinder):
    def find_spec(self, fullname: str, target: ModuleType | None = None) -> machinery.ModuleSpec | None:
        name = fullname.rpartition(".")[2]
        try:
            with open_folders:
                names, package = _list(self.path, name), f"{self.path}/{name}"
                is_folder = names.get(name, False)
                if is_folder and (spec := _find_in(package, _list(package, "__init__"), "__init__", fullname)):
                    return spec
                if (spec := _find_in(self.path, names, name, fullname)) or not is_folder:
                    return spec
        except OSError:
            pass
        # Namespace packages and errors.
        return super().find_spec(fullname, target)

    def invalidate_caches(self) -> None:
        _listings.clear()
        open_folders.close()
        super().invalidate_caches()


def _find_in(folder: str, names: dict[str, bool], stem: str, fullname: str) -> machinery.ModuleSpec | None:
    for loader, suffixes in _LOADERS:
        for suffix in suffixes:
            if names.get(stem + suffix) is False:
                path = f"{folder}/{stem}{suffix}"
                return spec_from_file_location(fullname, path, loader=loader(fullname, path))
    return None


def install(site_packages: str) -> None:
    """Takes over the imports from this folder and its subfolders."""

    def find_finder(path: str) -> _Finder:
        if not f"{path}/".startswith(f"{site_packages}/") or not (path in _listings or os.path.isdir(path)):
            raise ImportError(path=path)
        return _Finder(path, *_LOADERS)

    sys.path_hooks.insert(0, find_finder)
    sys.path_importer_cache.pop(site_packages, None)
    # A child may close or reuse the descriptors.
    os.register_at_fork(after_in_child=open_folders.close)

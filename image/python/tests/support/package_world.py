"""Folders that stand for the share and for containers, and small wheels."""

# Imported once here, so that each forked command starts at once.
import ctypes  # noqa: F401
import gc
import hashlib  # noqa: F401
import json
import os
import shutil
import signal
import subprocess
import sys
import traceback
import zipfile
from contextlib import suppress

from support.installation import ROOTFS, SYSTEM_PYTHON

SITE = f"lib/python3.{sys.version_info.minor}/site-packages"
MIB = 1 << 20
STEPS = ("open", "os.mkdir", "os.rename", "os.remove", "os.rmdir", "os.symlink", "fcntl.flock", "fcntl.lockf", "subprocess.Popen")

# Kills a real installer, and everything around it, before its nth change to the environment.
KILLER = """import os, sys
left = int(os.environ["KILL_AT"])
def count(event, arguments):
    global left
    writes = event in ("os.mkdir", "os.rename", "os.remove", "os.rmdir") or (event == "open" and arguments[2] & os.O_CREAT)
    if writes and any(str(argument).startswith(sys.prefix) for argument in arguments) and (left := left - 1) == 0:
        os.killpg(0, 9)
sys.addaudithook(count)
"""


def write(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def content(folder):
    """Every file below the folder, without bytecode."""
    paths = (path for path in folder.rglob("*") if "__pycache__" not in path.parts and (path.is_symlink() or path.is_file()))
    return {str(path.relative_to(folder)): os.readlink(path) if path.is_symlink() else path.read_bytes() for path in paths}


def kill_at(step):
    """For `Container.call`: SIGKILL before the nth operation on a file."""

    def prepare():
        left = step

        def count(event, arguments):
            nonlocal left
            # The disk is polled while an installer runs. Counting those reads would make a step's number depend on the machine's load.
            if event in STEPS and not str(arguments[0]).endswith("/min-free-disk") and (left := left - 1) == 0:
                os.killpg(0, signal.SIGKILL)

        sys.addaudithook(count)

    return prepare


def before(event, suffix, action):
    """For `Container.call`: runs the action before the first such operation on a path with this suffix."""

    def prepare():
        pending = [action]

        def watch(name, arguments):
            if name == event and pending and str(arguments[0]).endswith(suffix):
                pending.pop()()

        sys.addaudithook(watch)

    return prepare


class World:
    def __init__(self, installation, tools, folder):
        self.modules, self.programs = installation / "python", installation / "bin"
        self.tools, self.folder = tools, folder
        # The processes that a test has started and not awaited. Each leads a process group.
        self.shells, self.forks = [], set()
        self.home = folder / "share/home"
        self.store = self.home / ".packages"
        self.old = self.home / "python"
        self.wheels = folder / "wheels"
        self.wheels.mkdir(parents=True)
        write(self.old / "pip.conf", "[install]\ncompile = false\n")

    def close(self):
        for pid in [*self.forks, *(shell.pid for shell in self.shells if shell.poll() is None)]:
            with suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
        for pid in self.forks:
            os.waitpid(pid, 0)
        for shell in self.shells:
            with shell:
                shell.wait()

    def container(self, name):
        return Container(self, self.folder / name)

    def wheel(self, name, version, files=None, requires=()):
        """Its module has a `version`, and its console script prints it."""
        info = f"{name}-{version}.dist-info"
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n" + "".join(f"Requires-Dist: {each}\n" for each in requires)
        members = {
            # Versions differ in size, because Python validates bytecode by the source's size and by its time in whole seconds.
            f"{name}/__init__.py": f"version = {version}\ndef main{version}(): print('{name}', version)\n" + "\n" * version,
            f"{name}/only{version}.py": "",
            f"{info}/METADATA": metadata,
            f"{info}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
            f"{info}/entry_points.txt": f"[console_scripts]\n{name} = {name}:main{version}\n",
            **(files or {}),
        }
        members[f"{info}/RECORD"] = "".join(f"{path},,\n" for path in [*members, f"{info}/RECORD"])
        path = self.wheels / f"{name}-{version}-py3-none-any.whl"
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as wheel:
            for member, text in members.items():
                wheel.writestr(member, text)
        return path

    def project(self, name):
        """A source folder on the share, with a build backend that needs no download."""
        folder = self.home / name
        # The path starts at site-packages, because each container reaches the share below a root of its own.
        wheel = self.wheel(f"{name}_editable", 1, {f"{name}.pth": f"../../../../../../shared/home/{name}/src\n"})
        write(folder / "pyproject.toml", '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n')
        build = f"import shutil\ndef build_editable(to, *_, **__):\n    shutil.copy({str(wheel)!r}, to)\n    return {wheel.name!r}\n"
        write(folder / "backend.py", build)
        write(folder / f"src/{name}.py", "value = 1")
        return folder

    def prepare_home(self, container, modules):
        """Runs the image's prepare-home, with its paths moved."""
        script = (ROOTFS / "usr/lib/regent/prepare-home").read_text().replace("/usr/lib/regent/python", str(modules))
        script = script.replace("/shared/", f"{container.root}/shared/")
        subprocess.run(["sh", "-c", script.replace('< "/etc/skel/$file"', "< /dev/null")], check=True)

    def create_old_environment(self, container):
        """Creates the environment of the first releases, and prepares the home. Returns a function that runs a command as they would."""
        modules = self.folder / "modules"
        modules.symlink_to(self.modules)
        write(self.old / SITE / "regent.pth", f"{container.root}/opt/jupyter/{SITE}\n{modules}\nimport regent_pip\n")
        write(self.old / "pyvenv.cfg", f"home = {SYSTEM_PYTHON.parent}\ninclude-system-site-packages = false\n")
        write(self.old / "bin/pip", f'#!/bin/sh\nexec {container.root}/shared/home/python/bin/python -m pip "$@"\n', 0o755)
        for name in ("python", "python3"):
            (self.old / "bin" / name).symlink_to(SYSTEM_PYTHON)
        self.prepare_home(container, modules)
        write(self.folder / "released/regent_pip.py", "")

        def as_released(command):
            modules.unlink()
            modules.symlink_to(self.folder / "released")
            try:
                return container.sh(f"PATH=$HOME/python/bin:/usr/bin:/bin; {command}")
            finally:
                modules.unlink()
                modules.symlink_to(self.modules)

        return as_released

    def archives(self):
        return sorted(os.listdir(self.store / "zip"))

    def assert_no_garbage(self):
        listed = json.loads((self.store / "manifest.json").read_bytes())["archives"].values()
        assert self.archives() == sorted(name for name, _ in listed), self.archives()

    def snapshot(self, *names):
        """Returns a function that restores these folders."""
        saved = self.folder / "snapshot"
        for name in names:
            shutil.copytree(self.folder / name, saved / name, symlinks=True)

        def restore():
            for name in names:
                shutil.rmtree(self.folder / name)
                shutil.copytree(saved / name, self.folder / name, symlinks=True)

        return restore


class Container:
    def __init__(self, world, root):
        self.world, self.root = world, root
        self.local = root / "opt/packages"
        self.venv = self.local / "python"
        self.site = self.venv / SITE
        self.cache = root / "home/regent/.cache"
        for folder in (self.local, self.cache, root / "run/regent"):
            folder.mkdir(parents=True)
        (root / "shared").symlink_to(world.home.parent)
        image = root / "opt/jupyter" / SITE
        write(image / "tools.pth", f"{world.tools}\n")
        (image / "pip").symlink_to(world.tools / "pip")
        write(image / "killer.py", KILLER)
        write(image / "killer.pth", "import os; {'KILL_AT', 'REGENT_INSTALLING'} <= set(os.environ) and __import__('killer')\n")
        self.environment = {
            "REGENT_PACKAGES_ROOT": str(root),
            "HOME": f"{root}/shared/home",
            "XDG_CACHE_HOME": str(self.cache),
            "PATH": f"{world.programs}:{self.venv}/bin:{world.tools}/bin:/usr/bin:/bin",
            "LANG": "C.UTF-8",
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
            "PIP_FIND_LINKS": str(world.wheels),
            "UV_FIND_LINKS": str(world.wheels),
            "UV_OFFLINE": "1",
        }
        assert self.call("create") == 0

    def start(self, script):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        shell = subprocess.Popen(["bash", "-ec", script], env=self.environment, cwd=self.root, start_new_session=True, **pipes)
        self.world.shells.append(shell)
        return shell

    def attempt(self, script):
        process = self.start(script)
        output, _ = process.communicate()
        return process.returncode, output.strip()

    def sh(self, script):
        status, output = self.attempt(script)
        assert status == 0, f"{script}: {status}\n{output}"
        return output

    def version(self, name):
        """As a new Python imports it."""
        return self.sh(f"python -c 'import importlib.util as u; print(u.find_spec(\"{name}\") and __import__(\"{name}\").version)'")

    def kernel(self):
        """Returns a function that runs a line in one long-lived Python."""
        loop = "import sys\nfor line in sys.stdin:\n try: exec(line)\n except Exception as e: print(type(e).__name__)\n sys.stdout.flush()"
        process = self.start(f"exec python -c '{loop}'")

        def run(line):
            assert process.stdin and process.stdout
            print(line, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        assert run("print('ready')") == "ready"
        return run

    def fork(self, action):
        """Runs the action in a process that sees this container. Its result is the exit status."""
        if pid := os.fork():
            self.world.forks.add(pid)
            return pid
        try:
            os.setsid()
            os.dup2(os.open(self.root / "log", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), 2)
            os.environ.clear()
            os.environ.update(self.environment)
            # The child must not use pytest's streams, nor spend time on collecting its objects.
            sys.stdin, sys.stdout, sys.stderr = (open(number, mode, buffering=1, closefd=False) for number, mode in enumerate("rww"))
            gc.freeze()
            signal.signal(signal.SIGINT, signal.default_int_handler)
            # Other tests may have imported the modules, which read the container's root only once.
            for name in [name for name in sys.modules if name.startswith("regent")]:
                del sys.modules[name]
            sys.path.insert(0, str(self.world.modules))
            sys.pycache_prefix, sys.dont_write_bytecode = None, False
            os._exit(action() or 0)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(99)

    def wait(self, pid):
        status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        self.world.forks.remove(pid)
        assert status != 99, self.log
        return status

    def begin(self, *arguments, prepare=lambda: None):
        """Starts regent-packages. `prepare` runs in its process first."""

        def main():
            from regent_jupyter.packages import command

            sys.argv[1:] = arguments
            prepare()
            return command.main()

        return self.fork(main)

    def call(self, *arguments, prepare=lambda: None):
        return self.wait(self.begin(*arguments, prepare=prepare))

    def installer(self, script):
        """The arguments that run a shell script as an installer, in site-packages."""
        return "run", "sh", "-ec", f"cd {self.site}; {script}"

    def install(self, script, prepare=lambda: None):
        return self.call(*self.installer(script), prepare=prepare)

    def packages(self):
        """The installed files, after a sync."""
        assert self.call("sync") == 0, self.log
        return {path: data for path, data in content(self.site).items() if not path.endswith("regent.pth")}

    def small_disk(self, spare_mib):
        """For `call`: from now on, this much more fits in the container above the reserve."""

        def used():
            total = 0
            for path in self.root.rglob("*"):
                with suppress(FileNotFoundError):
                    total += path.lstat().st_size
            return total

        limit = used() + spare_mib * MIB

        def prepare():
            from regent_jupyter.packages import disk

            disk.free_bytes = lambda: disk.reserve_bytes() + limit - used()

        return prepare

    @property
    def log(self):
        return (self.root / "log").read_text()

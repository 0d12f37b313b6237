"""Folders that stand for the share and for containers, and small wheels."""

# Imported once here, so that each forked command starts at once.
import ctypes  # noqa: F401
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
from pathlib import Path

ROOTFS = Path(__file__).resolve().parents[3] / "image/rootfs"
REGENT = ROOTFS / "usr/lib/regent"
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

        def count(event, _arguments):
            nonlocal left
            if event in STEPS and (left := left - 1) == 0:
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
    def __init__(self, tools, folder):
        self.tools, self.folder = tools, folder
        self.home = folder / "share/home"
        self.store = self.home / ".packages"
        self.old = self.home / "python"
        self.wheels = folder / "wheels"
        self.wheels.mkdir(parents=True)
        write(self.old / "pip.conf", "[install]\ncompile = false\n")

    def container(self, name):
        return Container(self, self.folder / name)

    def wheel(self, name, version, files=None, requires=()):
        """Its module has a `version`, and its console script prints it."""
        info = f"{name}-{version}.dist-info"
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n" + "".join(f"Requires-Dist: {each}\n" for each in requires)
        members = {
            # Versions differ in size, because bytecode under PYTHONPYCACHEPREFIX outlives its package and is validated only to the second.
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
        wheel = self.wheel(f"{name}_editable", 1, {f"{name}.pth": f"{folder}/src\n"})
        write(folder / "pyproject.toml", '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n')
        build = f"import shutil\ndef build_editable(to, *_, **__):\n    shutil.copy({str(wheel)!r}, to)\n    return {wheel.name!r}\n"
        write(folder / "backend.py", build)
        write(folder / f"src/{name}.py", "value = 1")
        return folder

    def create_old_environment(self, container):
        """Runs the image's prepare-home, with its paths moved. Returns a function that runs a command as release 0.3.0 would."""
        modules = self.folder / "modules"
        modules.symlink_to(REGENT / "python")
        script = (REGENT / "prepare-home").read_text().replace("/usr/lib/regent/python", str(modules))
        script = script.replace("/shared/", f"{container.root}/shared/").replace("/opt/jupyter/", f"{container.root}/opt/jupyter/")
        subprocess.run(["sh", "-c", script.replace('< "/etc/skel/$file"', "< /dev/null")], check=True)
        write(self.folder / "released/regent_pip.py", "")

        def as_released(command):
            modules.unlink()
            modules.symlink_to(self.folder / "released")
            try:
                return container.sh(f"PATH=$HOME/python/bin:/usr/bin:/bin; {command}")
            finally:
                modules.unlink()
                modules.symlink_to(REGENT / "python")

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
            "PATH": f"{REGENT}/bin:{self.venv}/bin:{world.tools}/bin:/usr/bin:/bin",
            "LANG": "C.UTF-8",
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
            "PIP_FIND_LINKS": str(world.wheels),
            "UV_FIND_LINKS": str(world.wheels),
            "UV_OFFLINE": "1",
            # Python must not write into the checkout, whose files make up the image's tag.
            "PYTHONPYCACHEPREFIX": str(world.tools / "bytecode"),
        }
        assert self.call("create") == 0

    def start(self, script, **options):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return subprocess.Popen(["bash", "-ec", script], env=self.environment, cwd=self.root, start_new_session=True, **pipes | options)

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
        """Returns a function that runs a line in one long-lived Python, which exits with this process."""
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
            return pid
        try:
            os.setsid()
            os.dup2(os.open(self.root / "log", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), 2)
            os.environ.clear()
            os.environ.update(self.environment)
            sys.path.insert(0, str(REGENT / "python"))
            sys.pycache_prefix, sys.dont_write_bytecode = self.environment["PYTHONPYCACHEPREFIX"], False
            os._exit(action() or 0)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(99)

    def wait(self, pid):
        status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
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


def unpack_tools(wheels, tools):
    """Puts pip and uv where `World` expects them."""
    for wheel in (*wheels.glob("pip-*.whl"), *wheels.glob("uv-*.whl")):
        with zipfile.ZipFile(wheel) as archive:
            archive.extractall(tools)
    next(tools.glob("uv-*.data/scripts")).rename(tools / "bin")
    (tools / "bin/uv").chmod(0o755)

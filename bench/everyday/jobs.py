"""The jobs that a user runs in a kernel, in the notebook folder. Each function returns milliseconds by job."""

import io
import os
import sqlite3
import subprocess
import sys
import tarfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from IPython.core.getipython import get_ipython

ARCHIVE = "/tmp/everyday.tar"
COMMIT = "git -c user.name=a -c user.email=a@example.org commit -q"
Times = dict[str, float]


def shell_ms(script: str) -> float:
    start = time.perf_counter()
    subprocess.run(script, shell=True, check=True, stdout=subprocess.DEVNULL)
    return (time.perf_counter() - start) * 1000


def create_repository(files: int) -> Times:
    return unpack(files) | commit_all()


def unpack(files: int) -> Times:
    with tarfile.open(ARCHIVE, "w") as archive:
        for number in range(files):
            content = f"x = {number}\n".encode() * 300
            entry = tarfile.TarInfo(f"repository/p{number % 25}/q/m{number}.py")
            entry.size, entry.mtime = len(content), 10**9
            archive.addfile(entry, io.BytesIO(content))
    return {"unpack": shell_ms(f"tar -xf {ARCHIVE}")}


def commit_all() -> Times:
    shell_ms("git init -q -b main repository")
    commit = shell_ms(f"cd repository && git add . && {COMMIT} -m files")
    # git rereads files that are as new as its index.
    time.sleep(2)
    return {"commit": commit}


def create_tree(files: int) -> Times:
    for number in range(files):
        file = Path(f"tree-{files}/p{number % 7}/{number}.csv")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(os.urandom(1500).hex())
    return {}


def commit_one() -> Times:
    return {"commitOne": shell_ms(f"cd repository && echo 'y = 1' >>p1/q/m1.py && {COMMIT} -am change")}


def write_in_pieces(megabytes: int) -> Times:
    elapsed = shell_ms(f"dd if=/dev/zero of=pieces bs=8k count={megabytes * 128} conv=fsync status=none")
    os.unlink("pieces")
    return {"pieces": elapsed}


def commit_rows(rows: int) -> Times:
    start = time.perf_counter()
    with closing(sqlite3.connect("rows.db", isolation_level=None)) as database:
        database.execute("CREATE TABLE numbers (n)")
        for number in range(rows):
            database.execute("INSERT INTO numbers VALUES (?)", (number,))
        assert database.execute("SELECT count(*) FROM numbers").fetchone() == (rows,)
    elapsed = (time.perf_counter() - start) * 1000
    os.unlink("rows.db")
    return {"sqlite": elapsed}


def status() -> Times:
    return {"status": shell_ms('cd repository && changes=$(git status --porcelain) && [ -z "$changes" ]')}


def remove_repository() -> Times:
    return {"remove": shell_ms("rm -rf repository")}


def create_folder(files: int) -> Times:
    os.makedirs(f"many-{files}", exist_ok=True)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: os.close(os.open(f"many-{files}/{number}.csv", os.O_CREAT, 0o644)), range(files)))
    return {}


def pip_ms(arguments: str) -> float:
    shell: Any = get_ipython()
    start = time.perf_counter()
    shell.run_line_magic("pip", arguments)
    elapsed = (time.perf_counter() - start) * 1000
    assert shell.user_ns["_exit_code"] == 0, f"pip {arguments} failed"
    return elapsed


def import_ms(module: str) -> float:
    """In a new interpreter, after an import that compiles the modules."""
    program = f"import time; start = time.perf_counter(); import {module}; print((time.perf_counter() - start) * 1000, {module}.__file__)"
    outputs = [subprocess.check_output([sys.executable, "-c", program], cwd="/", text=True) for _ in range(2)]
    elapsed, file = outputs[-1].split()
    assert not file.startswith("/opt/jupyter/"), f"{module} is the image's"
    return float(elapsed)


def wheels(*names: str) -> str:
    return " ".join(str(next(Path.cwd().glob(f"{name}-*.whl"))) for name in names)


def install_pandas() -> Times:
    pip_ms(f"install --quiet --no-index --no-deps --ignore-installed {wheels('pandas')}")
    return {}


def use_packages() -> Times:
    # Regent's pip compiles nothing by default, so the baseline must not either.
    install = pip_ms(f"install --quiet --no-compile --no-index {wheels('sympy', 'mpmath')}")
    times = {"install": install, "sympy": import_ms("sympy"), "pandas": import_ms("pandas")}
    pip_ms("uninstall --quiet --yes sympy mpmath")
    return times

"""share_writer.py FOLDER NAME: works in a folder that other hosts use too, and prints each result as JSON until its input ends."""

import json
import os
import sqlite3
import sys
import threading
import time
import uuid
from contextlib import closing
from pathlib import Path

folder, name = Path(sys.argv[1]), sys.argv[2]


def commit():
    token = uuid.uuid4().hex
    with closing(sqlite3.connect(folder / "counter.db", timeout=2, isolation_level=None)) as database:
        database.execute("begin immediate")
        (number,) = database.execute("select coalesce(max(number), 0) + 1 from updates").fetchone()
        database.execute("insert into updates values (?, ?)", (number, token))
        database.execute("commit")
    return {"number": number, "token": token}


def append():
    token = uuid.uuid4().hex
    with (folder / "appended").open("a") as file:
        file.write(f"{token}\n")
    return {"token": token}


created = []


def create():
    path = folder / f"file-{uuid.uuid4().hex}"
    path.write_text("content")
    created.append(path)
    return {}


def delete():
    if len(created) < 4:
        return None
    (path := created.pop(0)).unlink()
    return {"token": path.name}


def save():
    number = time.time_ns() // 1000
    (staged := folder / f"staged-{name}").write_text(str(number))
    staged.replace(folder / f"saved-{name}")
    return {"number": number, "token": name}


def read():
    return {"saved": {host: int((folder / f"saved-{host}").read_text()) for host in sys.argv[3:]}}


threading.Thread(target=lambda: (sys.stdin.read(), os._exit(0)), daemon=True).start()
while True:
    for operation in (commit, append, create, delete, save, read):
        began = time.time() * 1000
        try:
            result = operation()
        except (OSError, ValueError, sqlite3.Error) as error:
            result = {"error": f"{type(error).__name__}: {error}"}
            time.sleep(0.1)
        if result is not None:
            times = {"beganMs": began, "endedMs": time.time() * 1000}
            print(json.dumps({"host": name, "operation": operation.__name__, **times, **result}), flush=True)
    time.sleep(0.05)

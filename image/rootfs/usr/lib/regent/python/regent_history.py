"""
IPython's history across containers. IPython wants SQLite, whose locks do not hold on every share: so each kernel has a database of its
own on the container's disk, made from lines of text in the share, and each cell that ran is a line more of that text.
"""

import glob
import json
import os
import sqlite3
import threading
import time
import uuid

LINES = "/shared/home/.ipython/history.jsonl"
DATABASES = "/run/regent/jupyter"
# Above this the older half of the text goes; about 50,000 short cells.
MOST_BYTES = 8 << 20
WAKE_INTERVAL_S = 0.05


def database(lines=LINES, folder=DATABASES):
    """The path of this process' own database, filled with what ran before; `:memory:` where none can be made."""
    try:
        os.makedirs(folder, mode=0o700, exist_ok=True)
        for old in glob.glob(os.path.join(folder, "history-*.sqlite*")):
            pid = os.path.basename(old).split("-")[1].split(".")[0]
            if not os.path.exists(f"/proc/{pid}") or pid == str(os.getpid()):
                os.unlink(old)
        path = os.path.join(folder, f"history-{os.getpid()}.sqlite")
        _fill(path, _read(lines))
        return path
    except (OSError, sqlite3.Error):
        return ":memory:"


def _read(lines):
    try:
        with open(lines, encoding="utf-8", errors="replace") as file:
            text = file.read().splitlines()
        if os.path.getsize(lines) > MOST_BYTES:
            text = text[len(text) // 2 :]
            with open(f"{lines}.new", "w", encoding="utf-8") as file:
                file.write("".join(f"{line}\n" for line in text))
            os.replace(f"{lines}.new", lines)
        return text
    except OSError:
        return []


def _fill(path, text):
    sessions = {}
    for line in text:
        try:
            cell = json.loads(line)
            sessions.setdefault(str(cell["session"]), {})[int(cell["line"])] = (str(cell["source"]), float(cell["at"]))
        except (ValueError, KeyError, TypeError):
            # A line that a dying container cut short.
            continue
    db = sqlite3.connect(path)
    # It ends with its process, so nothing waits for the disk. IPython's own writes wait once each, as a write-ahead log does.
    db.execute("PRAGMA synchronous = OFF")
    db.execute("PRAGMA journal_mode = WAL")
    with db:
        db.execute(
            "CREATE TABLE sessions (session integer primary key autoincrement,"
            " start timestamp, end timestamp, num_cmds integer, remark text)"
        )
        db.execute("CREATE TABLE history (session integer, line integer, source text, source_raw text, PRIMARY KEY (session, line))")
        db.execute("CREATE TABLE output_history (session integer, line integer, output text, PRIMARY KEY (session, line))")
        for number, cells in enumerate(sessions.values(), 1):
            times = [time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(at)) for _, at in cells.values()]
            db.execute("INSERT INTO sessions VALUES (?, ?, ?, ?, '')", (number, min(times), max(times), len(cells)))
            db.executemany("INSERT INTO history VALUES (?, ?, ?, ?)", [(number, k, source, source) for k, (source, _) in cells.items()])
    db.close()


def _open_for_append(lines: str) -> int:
    flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT
    try:
        return os.open(lines, flags, 0o600)
    except FileNotFoundError:
        os.makedirs(os.path.dirname(lines), mode=0o700, exist_ok=True)
        return os.open(lines, flags, 0o600)


def _wake_and_join(thread: threading.Thread, timeout: "float | None" = None) -> None:
    """
    Joins IPython's history thread, and wakes it until it exits. IPython stops it before every fork. It sends
    one wake-up, which the thread can clear without seeing the stop request. The kernel would then hang.
    """
    # Older versions keep the flag elsewhere, and do not stop the thread for a fork.
    flag = getattr(thread, "save_flag", None)
    while flag and timeout is None and thread.is_alive():
        flag.set()
        threading.Thread.join(thread, WAKE_INTERVAL_S)
    threading.Thread.join(thread, timeout)


def load_ipython_extension(shell, lines=LINES):
    from IPython.core.history import HistorySavingThread

    HistorySavingThread.join = _wake_and_join
    # A frequent job would push the user's own cells out of the history.
    if "REGENT_JOB" in os.environ:
        return
    session = uuid.uuid4().hex

    def keep(result):
        info = result.info
        if not info.store_history or info.silent or not (info.raw_cell or "").strip() or result.execution_count is None:
            return
        cell = {"session": session, "line": result.execution_count, "at": time.time(), "source": info.raw_cell.rstrip("\n")}
        try:
            # Opened anew each time, for a share that is mounted anew; one write, so that lines of two kernels do not mix.
            file = _open_for_append(lines)
            try:
                os.write(file, f"{json.dumps(cell)}\n".encode())
            finally:
                os.close(file)
        except OSError:
            pass

    shell.events.register("post_run_cell", keep)

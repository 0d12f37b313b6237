"""test/cluster/attacks/limits.ts fills a real container."""

import subprocess
import sys
from pathlib import Path

# The real `_allow_forks` would bar every process of this account. Like `pids.events` on some kernels, a plain file sends no notification.
PROGRAM = """
import sys, threading, time
from pathlib import Path
from regent_jupyter.container import process_reserve

cgroup = Path(sys.argv[1])
is_armed = threading.Event()
process_reserve.IN_USE = cgroup / "in-use"
process_reserve._allow_forks = lambda is_allowed: is_armed.set() or []
threading.Thread(target=process_reserve.guard, args=(cgroup, 1024), daemon=True).start()
is_armed.wait()
time.sleep(4 * process_reserve.POLL_S)
assert not process_reserve.IN_USE.exists(), "an earlier refusal has released the reserve"
(cgroup / "pids.current").write_text("1024")
with open(cgroup / "pids.events", "r+") as events:
    events.write("max 8")
while threading.active_count() > 2:
    time.sleep(0.01)
assert process_reserve.IN_USE.exists()
"""


def test_a_refused_fork_releases_the_reserve_even_if_the_kernel_sends_no_notification(tmp_path: Path) -> None:
    (tmp_path / "pids.current").write_text("10")
    (tmp_path / "pids.events").write_text("max 7")
    subprocess.run([sys.executable, "-c", PROGRAM, tmp_path], check=True, timeout=20)

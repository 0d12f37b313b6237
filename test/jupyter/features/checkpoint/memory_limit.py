import uuid
from contextlib import contextmanager
from pathlib import Path

from image_node import equal, mount, start_node
from support.checkpoint_kernel import GATE, LOAD, REDUCES, listed, until

HIDE = "copies = Reduces(lambda data=big: (bytes, (data.tobytes(),))); del big"


@contextmanager
def memory_limit(node, mib):
    """The cgroup is visible where Docker shows it. Fails if the OOM killer acts."""
    is_version_1 = ":memory:" in Path("/proc/self/cgroup").read_text()
    group = Path("/run/cgroup", f"regent-checkpoint-{uuid.uuid4().hex}")
    mount("cgroup", group.parent, "cgroup" if is_version_1 else "cgroup2", "memory" if is_version_1 else "")
    if not is_version_1:
        (group.parent / "cgroup.subtree_control").write_text("+memory")
    group.mkdir()
    try:
        (group / ("memory.limit_in_bytes" if is_version_1 else "memory.max")).write_text(str(mib << 20))
        bind = 4096
        mount(group, "/sys/fs/cgroup/memory" if is_version_1 else "/sys/fs/cgroup", flags=bind)
        (group / "cgroup.procs").write_text(str(node.launcher.process.pid))
        yield
        assert "oom_kill 0" in (group / ("memory.oom_control" if is_version_1 else "memory.events")).read_text()
    finally:
        node.close()
        node.launcher.close()
        until(lambda: not (group / "cgroup.procs").read_text())
        group.rmdir()


node = start_node()
with memory_limit(node, 2048):
    node.hold.touch()
    kernel = node.kernel(f"{LOAD}\n{GATE}\nimport numpy as np; big = np.ones(1126 << 17)")
    until(node.held.exists)
    kernel.client.execute("big += 1; open('changed', 'w')\nwhile os.path.exists('hold'): time.sleep(0.05)")
    until((node.home / "changed").exists)
    node.hold.unlink()
    kernel.wait_for_background_save()
    equal(listed(kernel.fail_over()), set())
    equal(kernel.value("int(big.sum())"), 2 * (1126 << 17))

    # One object shows what it copies, and the other hides it, as a native library does.
    for cell in ("copies = Reduces(lambda: (bytes, (big.tobytes(),))); copies.data = big", HIDE):
        kernel.run(f"{REDUCES}\n{cell}\nsmall = [1]")
        kernel.wait_for_background_save()
        equal(kernel.save(), {"copies": "not enough free memory"})
    equal(listed(kernel.fail_over()), {"copies"})
    equal(kernel.value("small"), [1])
    # The pickle of these texts does not fit beside them.
    kernel.run("texts = ['x' * 20_000 + str(n) for n in range(55_000)]; custom = Reduces(lambda: (list, ()))")
    equal(kernel.save(), {})
    equal(listed(kernel.fail_over()), set())
    equal(kernel.value("texts[-1][-6:], custom"), ("x54999", []))

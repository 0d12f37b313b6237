import json
from contextlib import suppress
from pathlib import Path

from image_node import equal, mount, start_node
from support.checkpoint_kernel import LOAD, listed

node = start_node()
mount("share", node.folder, "tmpfs", "size=16m")
kernel = node.kernel(LOAD, "import os; kept = [1]; changed = [1]; big = os.urandom(20 << 20)")
equal(kernel.save(), {"big": "not enough free space on the share"})
kernel.wait_for_status("partial")
with suppress(OSError):
    (node.folder / "filler").write_bytes(bytes(16 << 20))
output = kernel.run("changed.append(2); answer = 42")
kernel.wait_for_background_save()
assert "not saved: all variables (No space left on device)" in output + kernel.run("pass")
equal(kernel.wait_for_status("failed"), {"*": "No space left on device"})
equal(listed(kernel.fail_over()), {"big", "changed"})
equal(kernel.value("kept, answer"), ([1], 42))
(node.folder / "filler").unlink()
equal(kernel.save(), {})

kernel.run("big = os.urandom(20 << 20)")
equal(kernel.save_for_move(), {"big": "not enough free space on the share"})
needed, usable = json.loads(next(Path("/tmp").glob("report-*.space")).read_text())
equal((needed >> 20, usable >> 20), (20, 14))
kernel.kill()
node.replace_container()
kernel.start()
equal(kernel.save_for_move(), {"big": "not restored (not enough free space on the share)"})
quota = "def refuse(*_): raise OSError(errno.EDQUOT, os.strerror(errno.EDQUOT))"
kernel.run(f"import errno, os\n{quota}\n__import__('regent').session()._store.write_chunk = refuse\nlimited = os.urandom(1 << 20)")
equal(kernel.save_for_move(), {"limited": "Disk quota exceeded"})

"""Under the Mesos containerizer, the script `limit` sets the memory limit. test/unit/host/image/limit.test.ts has its other cases."""

import subprocess

from support.installation import ROOTFS

from regent_checkpoint import memory


def test_on_cgroup_v2_checkpoints_and_the_placement_of_kernels_read_the_limit_that_the_container_has_set(tmp_path, monkeypatch):
    (tmp_path / "memory.max").write_text("max")
    (tmp_path / "memory.stat").write_text(f"anon {3 << 20}\nfile {9 << 20}\nshmem {1 << 20}\npagetables 0\n")
    limits = {"REGENT_MEMORY_MIB": "64", "REGENT_MAX_PROCESSES": "1024", "REGENT_SHM_MIB": "3840"}
    subprocess.run(["sh", ROOTFS / "usr/lib/regent/limit", tmp_path, "7"], env=limits, check=True)
    monkeypatch.setattr(memory, "CGROUPS", [(tmp_path / path.relative_to("/sys/fs/cgroup"), fields) for path, fields in memory.CGROUPS])
    assert memory.available_bytes() >> 20 == 60

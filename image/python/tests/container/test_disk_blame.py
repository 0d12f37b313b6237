"""Who is blamed for a full disk, and how temporary files are found and deleted."""

import os
import subprocess
import sys
from collections import Counter
from pathlib import Path

from regent_jupyter.container import temporary_files
from regent_jupyter.container.disk_blame import MIB, Blame, Sample, blame, writers
from regent_jupyter.container.temporary_files import File, Process


def sample(free_mib: int, small_mib: int = 0, written_mib: dict[int, int] | None = None, **large_mib: int) -> Sample:
    """The large files are in /tmp, and the small ones in /tmp/parts. The tens of a process's id are its session."""
    large = {hash(name): File(f"/tmp/{name}", hash(name), size * MIB, 0) for name, size in large_mib.items()}
    folders = Counter({"/tmp": sum(large_mib.values()) * MIB, "/tmp/parts": small_mib * MIB})
    return Sample(0, free_mib * MIB, folders, large, {pid: Process(pid // 10, size * MIB) for pid, size in (written_mib or {}).items()})


def blamed(*samples: Sample) -> list[str] | None:
    found = blame(samples[:-1], samples[-1], samples[-1].free_bytes < 256 * MIB)
    return found and [file.path for file in found.files]


def test_the_growing_file_is_blamed_and_not_a_larger_one_or_a_small_neighbour() -> None:
    assert blamed(sample(1600, model=9000), sample(980, model=9000, notes=20, filler=600)) == ["/tmp/filler"]


def test_a_file_that_has_just_been_finished_is_not_blamed_with_the_next_one() -> None:
    assert blamed(sample(1500), sample(1200, earlier=300), sample(980, earlier=300, filler=220)) == ["/tmp/filler"]


def test_nothing_is_blamed_if_the_share_took_most_of_the_space() -> None:
    assert blamed(sample(5000, model=9000), sample(0, model=9000)) is None
    assert blamed(sample(5000), sample(0, new=600)) is None
    assert blamed(sample(5000), sample(900), sample(500, new=400)) is None


def test_nothing_is_blamed_if_something_else_took_the_last_space() -> None:
    assert blamed(sample(9000), sample(1100, model=7900), sample(200, model=7900, log=40)) is None


def test_a_pool_that_writes_small_files_is_suspected_without_its_idle_or_finished_neighbours() -> None:
    def pool(size: int) -> dict[int, int]:
        return dict.fromkeys(range(10, 18), size) | {18: 0}

    earlier = [sample(1600, 0, {20: 0}), sample(1080, 520, pool(65) | {20: 900})]
    found = blame(earlier, sample(1000, 600, pool(75) | {20: 900}), is_critical=False)
    assert found == Blame("/tmp/parts", [], {1: set(range(10, 18))})


def test_a_program_is_stopped_only_on_unambiguous_evidence() -> None:
    files = [File("/tmp/filler", 1, 600 * MIB, 0)]
    assert writers(Blame("/tmp/filler", files, {1: {10}, 2: {20}}), {1: {10}, 3: {30}}) == {10}
    assert writers(Blame("/tmp/filler", files, {}), {3: {30}}) == {30}
    assert writers(Blame("/tmp/filler", files, {2: {20}}), {3: {30}}) == set()
    assert writers(Blame("/tmp", [], {1: {10}}), {1: {11}, 3: {30}}) == {10}
    assert writers(Blame("/tmp", [], {1: {10}}), {3: {30}}) == set()
    # One program has written to another disk, and the one that allocated the file has exited.
    assert writers(Blame("/tmp/filler", files, {2: {20}}), {}) == set()
    assert writers(Blame("/tmp", [], {1: {10}, 2: {20}}), {}) == set()
    assert writers(Blame("/tmp", [], {}), {3: {30}}) == set()


def test_an_unlinked_file_is_found_and_emptied_and_no_link_is_followed(tmp_path: Path) -> None:
    root, outside = tmp_path / "root", tmp_path / "outside"
    root.mkdir()
    outside.write_text("kept")
    (root / "link").symlink_to(outside)
    code = """import os, sys, tempfile
with open("/proc/self/oom_score_adj", "w") as score: score.write("1000")
file = tempfile.TemporaryFile(dir=sys.argv[1], buffering=0)
file.write(bytes(1 << 20))
print(flush=True)
sys.stdin.read()
print(os.fstat(file.fileno()).st_size)"""
    with subprocess.Popen([sys.executable, "-c", code, root], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout and holder.stdout.readline()
        assert [temporary_files.delete(file, [str(root)]) for file in list(temporary_files.walk([str(root)]))] == [False, True]
        assert holder.communicate()[0] == "0\n"
    assert (os.listdir(root), outside.read_text()) == (["link"], "kept")

"""The frozen image of a kernel shares some mappings with it, and therefore sees later writes to these."""

import pytest
from support.checkpoint_kernel import GATE, LOAD, REDUCES, TRUST_NOTEBOOK, reasons, until

SETUP = """
import ctypes, mmap, multiprocessing, numpy, pickle
SIZE = 20 << 20
def over(memory):
    return numpy.frombuffer((ctypes.c_char * len(memory)).from_buffer(memory), "u1")
def mapped_file():
    with open("data", "wb+") as file:
        file.write(b"\\1" * SIZE); file.flush()
        return mmap.mmap(file.fileno(), SIZE, access=mmap.ACCESS_COPY)
def overwrite_file():
    with open("data", "rb+") as file: file.write(b"\\2" * SIZE)
"""
RAW_ARRAY = "values = numpy.frombuffer(multiprocessing.RawArray('B', SIZE), 'u1'); values[:] = 1"
AS_BUFFER = "view = values; values = Reduces(lambda: (bytearray, (pickle.PickleBuffer(view),)))"


def crash_in_cell_4(kernel, change):
    """Lets the held save finish only after `change`. Returns the reason for each lost name."""
    kernel.client.execute(f"{change}; os.unlink('hold'); time.sleep(600)")
    until(lambda: kernel.status()["cell"] == 3)
    return reasons(kernel.fail_over())


@pytest.fixture(autouse=True)
def no_delay(node):
    node.prelude = TRUST_NOTEBOOK + "import regent_checkpoint.attempt as attempt; attempt.BUSY_DELAY_S = 0\n"


@pytest.mark.parametrize(
    ("create", "change"),
    [
        (RAW_ARRAY, "values[:] = 2"),
        pytest.param("values = over(mmap.mmap(-1, SIZE)); values[:] = 1", "values[:] = 2", marks=pytest.mark.slow),
        pytest.param("values = over(mapped_file())", "overwrite_file()", marks=pytest.mark.slow),
        pytest.param(f"{RAW_ARRAY}; {AS_BUFFER}", "view[:] = 2", marks=pytest.mark.slow),
    ],
    ids=["RawArray", "anonymous mapping", "private mapping of a file", "buffer of another library"],
)
def test_a_background_save_does_not_get_the_next_cells_values(node, create, change):
    kernel = node.kernel(LOAD, GATE + REDUCES + SETUP, f"open('hold', 'w'); {create}")
    assert crash_in_cell_4(kernel, change) == {}
    assert kernel.value("set(bytes(values)), len(values) == SIZE") == ({1}, True)


@pytest.mark.slow
def test_shared_memory_that_is_too_large_to_copy_is_saved_only_between_cells(node):
    node.prelude += "import regent_checkpoint.capture as capture; capture.SHARED_COPY_BYTES = 1 << 20"
    kernel = node.kernel(LOAD, f"{GATE}{SETUP}{RAW_ARRAY}; address = values.ctypes.data")
    kernel.wait_for_background_save()
    # This cell changes the array without naming it, as a worker process would.
    kernel.run("open('hold', 'w'); ctypes.memset(address, 2, SIZE); private = bytearray(SIZE)")
    assert crash_in_cell_4(kernel, "ctypes.memset(address, 3, SIZE)").keys() == {"values"}
    kernel.run("%recover values")
    assert kernel.value("set(bytes(values))") == {1}


@pytest.mark.slow
@pytest.mark.parametrize("size", [8, 20 << 20])
def test_shared_memory_is_not_pickled_beside_a_cell(node, size):
    slow = "def wait():\n    while os.path.exists('hold'): time.sleep(0.02)\n    return list, ()\n"
    create = f"SIZE = {size}; {RAW_ARRAY}; address = values.ctypes.data; holder = [Reduces(wait), values]; del values"
    kernel = node.kernel(LOAD, REDUCES + SETUP + slow, f"open('hold', 'w'); {create}")
    assert crash_in_cell_4(kernel, "ctypes.memset(address, 2, SIZE)").keys() == {"holder"}


# Arrow and Polars map their files in the same way.
READ_ONLY = """
def read_only():
    with open("data", "wb+") as file:
        file.write(b"\\1" * SIZE); file.flush()
        mapping = mmap.mmap(file.fileno(), SIZE, access=mmap.ACCESS_READ)
    memory = (ctypes.c_char * SIZE).from_address(numpy.frombuffer(mapping, "u1").ctypes.data)
    memory.mapping = mapping
    return numpy.frombuffer(memory, "u1")
"""


@pytest.mark.slow
def test_a_large_read_only_file_is_saved_beside_a_long_cell(node):
    node.prelude += "import regent_checkpoint.capture as capture; capture.SHARED_COPY_BYTES = 1 << 20\n"
    kernel = node.kernel(LOAD, GATE + SETUP + READ_ONLY, "open('hold', 'w'); values = read_only()")
    assert crash_in_cell_4(kernel, "pass") == {}
    assert kernel.value("set(bytes(values)), len(values) == SIZE") == ({1}, True)


@pytest.mark.slow
@pytest.mark.parametrize(("change", "lost"), [("pass", set()), ("with open('data', 'rb+') as file: file.write(b'2')", {"values"})])
def test_only_a_change_of_its_file_outdates_a_read_only_mapping(node, change, lost):
    # Unlike ctypes and mmap, the libraries that they stand for expose no variable.
    node.prelude += "import re, regent_checkpoint.changes as changes; changes.KEEPERS.clear(); changes.CALLBACKS = re.compile('(?!)')"
    kernel = node.kernel(LOAD, GATE + SETUP + READ_ONLY, "values = read_only()")
    kernel.wait_for_background_save()
    kernel.run(f"open('hold', 'w')\n{change}")
    assert reasons(kernel.fail_over()).keys() - {"file"} == lost


@pytest.mark.slow
@pytest.mark.parametrize(
    ("create", "change"),
    [("", "overwrite_file()"), ("; writable = numpy.memmap('data'); writable[:] = 1", "writable[:] = 2")],
    ids=["write", "another mapping"],
)
def test_a_read_only_mapping_does_not_get_the_next_cells_values(node, create, change):
    kernel = node.kernel(LOAD, GATE + SETUP + READ_ONLY, f"open('hold', 'w'); values = read_only(){create}")
    assert "values" in crash_in_cell_4(kernel, change) or kernel.value("set(bytes(values))") == {1}


@pytest.mark.slow
def test_a_save_survives_the_truncation_of_a_large_read_only_file(node):
    kernel = node.kernel(LOAD, SETUP + READ_ONLY + "import os", "values = read_only()")
    kernel.wait_for_background_save()
    kernel.client.execute("os.truncate('data', 0)")
    until(lambda: kernel.status()["state"] == "partial" or not kernel._is_alive())
    assert kernel._is_alive()
    assert kernel.status()["problems"].keys() == {"values"}

"""A restore reports which requests its state includes. The page offers to run the others again."""

import json

from support.checkpoint_kernel import LOAD, TIMEOUT_S, until

from regent_checkpoint.records import ORDER_KEY, REPORT_SUFFIX


def send(kernel, code, process, number, **metadata):
    """Sends a numbered request, as the supervisor does. Returns its id."""
    request = kernel.client.session.msg("execute_request", {"code": code}, metadata={ORDER_KEY: [process, number], **metadata})
    kernel.client.shell_channel.send(request)
    return request["msg_id"]


def report_after_failover(node, kernel):
    kernel.kill()
    node.replace_container()
    kernel.start()
    return json.loads((node.root / "tmp/kernel-notebook").with_suffix(REPORT_SUFFIX).read_text())


def test_the_report_names_the_last_saved_request_of_each_process_but_not_a_cell_that_was_running(node):
    kernel = node.kernel(LOAD)
    first = send(kernel, "rows = [1]; lazy = (row for row in rows)", "one", 1, cellId="a")
    send(kernel, "'not a cell'", "one", 2)
    send(kernel, "import regent, time; regent.save(); open('saved', 'w').close(); time.sleep(600)", "one", 3, cellId="b")
    until((node.home / "saved").exists)
    assert report_after_failover(node, kernel) == {"included": {"one": [2, first]}, "lost": ["lazy"]}
    second = send(kernel, "rows.append(2)", "two", 1, cellId="b")
    # The status is written with a delay, so it may say "saved" before this cell has run.
    kernel.wait_for_background_save()
    assert report_after_failover(node, kernel) == {"included": {"one": [2, first], "two": [1, second]}, "lost": []}
    assert kernel.value("rows") == [1, 2]


def test_a_save_between_two_cells_keeps_the_first_one_included(node):
    kernel = node.kernel(LOAD, "import os, regent, threading, time")
    kernel.run("def later():\n while not os.path.exists('idle'): time.sleep(0.01)\n regent.save(); open('saved', 'w').close()")
    cell = send(kernel, "threading.Thread(target=later).start()", "one", 1, cellId="a")
    until(lambda: kernel.client.get_shell_msg(timeout=TIMEOUT_S)["parent_header"]["msg_id"] == cell)
    (node.home / "idle").touch()
    until((node.home / "saved").exists)
    assert report_after_failover(node, kernel)["included"] == {"one": [1, cell]}

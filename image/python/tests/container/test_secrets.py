import asyncio
import base64
import html
import json
import re
import threading
from urllib.parse import quote_plus

import markupsafe
import nbformat
import pytest
from nbformat import v4

from regent_jupyter.container import settings
from regent_jupyter.container.secrets import Masker
from regent_jupyter.kernels.supervisor import launcher
from regent_jupyter.kernels.supervisor.children import Children, environment

VALUE = "p<a&s's\"w/ö\\rd 1"


def notebook_of(*outputs, **metadata):
    return v4.new_notebook(cells=[v4.new_code_cell("pass", outputs=list(outputs))], metadata=nbformat.from_dict(metadata))


def printed(text, name="stdout"):
    return v4.new_output("stream", name=name, text=text)


def texts_of(notebook):
    return [output.text for output in notebook.cells[0].outputs]


def test_a_process_gets_the_exact_values_and_masks_them_even_after_their_removal(tmp_path, monkeypatch):
    monkeypatch.setattr(settings, "FOLDER", tmp_path)
    without = environment({})
    (tmp_path / "secrets").write_bytes(f"A={VALUE}\0B= x=\r\ny\n\0".encode())
    added = dict(environment({}).items() - without.items())
    assert added == {"A": VALUE, "B": " x=\r\ny\n", "REGENT_SECRET_NAMES": "A,B"}
    (tmp_path / "secrets").write_bytes(b"")
    assert environment({}) == without
    for name, value in added.items():
        monkeypatch.setenv(name, value)
    assert Masker.current().text(f"({VALUE})") == "(***)"


@pytest.mark.parametrize(
    "write",
    [
        repr,
        json.dumps,
        html.escape,
        lambda text: quote_plus(text, safe="*"),
        lambda text: str(text.encode()),
        lambda text: str(markupsafe.escape(text)),
        lambda text: html.escape(repr([text])),
        lambda text: repr(json.dumps({"password": text})),
    ],
)
def test_an_escaped_value_is_masked(write):
    assert Masker([VALUE]).text(write(VALUE)) == write("***")


@pytest.mark.parametrize(
    ("values", "text", "expected"),
    [
        (["12345", "a<b&c"], "12345 a&lt;b&amp;c", "12345 a&lt;b&amp;c"),
        (["abcdef"], "abcabcdef abcdefabcdef abc", "abc*** ****** abc"),
        (["abcdef", "abcdefgh", "ghijkl"], "abcdefghijkl abcdefg", "*** ***g"),
        (["db://u:p%40ssword@h/d", "x://["], "password=p@ssword p%40ssword", "password=*** ***"),
        (["abcdefghijklmnopqrstuvwxyz"], "abcdefghijklmnopqr... abcdefg... abcdefghijklmnopqr!", "*** abcdefg... ***!"),
        (["P@ssw0rd-Walnut-77"], "ssw0rd-Walnut-77@db, a Walnut, 0rd-Waln", "***@db, a Walnut, ***"),
        (["ab\ncd\nef\n"], "ab\ncd\nef\nab\r\ncd\r\nef ab\n", "***\n*** ab\n"),
        (["{\n  first line\n  second line\n}"], "{ second line }", "{ *** }"),
    ],
)
def test_the_result_does_not_depend_on_how_the_text_is_split(values, text, expected):
    masker = Masker(values)
    for size in range(1, len(text) + 1):
        chunks = [text[start : start + size] for start in range(0, len(text), size)]
        stream = masker.stream()
        assert "".join(map(stream.feed, chunks)) + stream.flush() == expected
        assert "".join(texts_of(masker.notebook(notebook_of(*map(printed, chunks))))) == expected


def test_neither_another_stream_nor_colors_hide_a_value():
    masker = Masker(["hunter22"])
    assert texts_of(masker.notebook(notebook_of(printed("a hun"), printed("!", "stderr"), printed("ter22")))) == ["a ", "!", "***"]
    assert texts_of(masker.notebook(notebook_of(printed("hun\x1b[0m"), printed("ter22")))) == ["***", ""]
    assert masker.text("\x1b[31mhunter22\x1b[0m") == "\x1b[31m***\x1b[0m"


def test_a_running_notebook_is_saved_without_the_start_of_a_value():
    assert texts_of(Masker(["hunter22"]).notebook(notebook_of(printed("a hunter2")), is_running=True)) == ["a "]


def test_every_kind_of_text_is_masked_in_a_copy():
    def build(text, number):
        data = {"text/html": f"<b>{text}</b>", "image/svg+xml": text, "application/json": {text: [{"name": text}, number, 1.5, None]}}
        models = {
            "a": {"model_name": "TextModel", "state": {"value": text}},
            "b": {"model_name": "OutputModel", "state": {"outputs": [printed(text)]}},
        }
        error = v4.new_output("error", ename="E", evalue=text, traceback=[f"\x1b[31mE\x1b[0m: {text}"])
        widgets = {"application/vnd.jupyter.widget-state+json": {"state": models}}
        notebook = notebook_of(v4.new_output("display_data", data), error, widgets=widgets, papermill={"parameters": {"p": text}})
        notebook.cells[0].update(id="c", source=f"p = '{text}'")
        return notebook

    original = build("hunter22", 314159)
    assert v4.writes(Masker(["hunter22", "314159"]).notebook(original)) == v4.writes(build("***", "***"))
    assert original == build("hunter22", 314159)


def test_a_value_that_matches_the_structure_or_an_image_does_not_damage_it():
    image = v4.new_output("display_data", {"image/png": "AApython"})
    notebook = notebook_of(printed("x"), image, kernelspec={"name": "python3", "display_name": "Python"})
    assert Masker(["stream", "stdout", "output", "python", "image/png"]).notebook(notebook) == notebook


def test_what_a_kernel_writes_to_the_log_of_its_container_is_masked(tmp_path, monkeypatch, capfd):
    monkeypatch.setattr(settings, "FOLDER", tmp_path)
    monkeypatch.setattr(launcher, "EXPENDABLE", "env")
    monkeypatch.setattr(launcher, "wait_for_mount", lambda _: None)
    (tmp_path / "secrets").write_bytes(b"A=hunter22\0")

    async def read_log():
        child = await launcher.Launcher(Children()).launch(["sh", "-c", "echo $A; echo crashed with $A. >&2"], {}, str(tmp_path))
        await child.exited
        await asyncio.to_thread(lambda: [thread.join() for thread in threading.enumerate() if thread.name == "kernel-log"])
        return "".join(capfd.readouterr())

    assert asyncio.run(read_log()) == "crashed with ***.\n"


DATABASE = "postgresql://reports:P%40ssw0rd-Walnut-77@db-1.example.org:5432/production?sslmode=require"
WEBHOOK = "https://hooks.example.org/services/T01AB2CD3/B04EF5GH6/x7Kq9ZpL2mVw8RtY4nBc6DfH"
ACCOUNT = json.dumps({"type": "service_account", "token_uri": "https://example.org/token", "private_key": "MIIEvQ/IBAD+ANBg\nkq9w0BAQEF"})
ODBC = "Server=db.example.org;Database=sales_2026;Pwd={purple monkey dishwasher}"


@pytest.mark.parametrize(
    ("value", "part"),
    [
        (DATABASE, "ssw0rd-Walnut-77"),
        (DATABASE, "ssw0rd-walnut-77"),
        ("db://u:ab/cd-Walnut-77@h/d", "cd-Walnut-7"),
        ("db://me@srv:Walnut-Tree-77@db/p", "Walnut-Tree-77"),
        ("db://u:2024/Walnut-Tree-77@db/p", "2024/Walnut-Tree-77"),
        ("db://u:correct horse battery@db/p", "correct horse battery"),
        ("Server=x;Pwd=Tom&Jerry 2024;", "Tom&Jerry 2024"),
        (json.dumps({"password": 'Grün"Wald'}), 'Grün"Wald'),
        ("scott/Tiger77@db.example.org:1521/production", "Tiger77"),
        ("Welcome@Walnut7", "Walnut7"),
        ("https://example.org/abcdefghijk", "url: /abcdefghijk"),
        ("https://example.org/?appid=QWERTYUIOPASDF12", "QWERTYUIOPASDF12"),
        ("https://walnut-tree-house-77@example.org", "walnut-tree-house-77"),
        (WEBHOOK[-24:], base64.b64encode(WEBHOOK[-24:].encode()).decode()[:28]),
        ("Xy@k9Lm2q", "k9Lm2q"),
        ("P@sswordnut", "sswordnut@"),
        (WEBHOOK, WEBHOOK.partition(".org")[2]),
        (WEBHOOK, "9ZpL2mVw"),
        ("https://example.org/our-own-topic", "/our-own-topic"),
        ("https://example.org/?a=1&sig=Zp%2FL2mVw8R", "Zp/L2mVw8R"),
        (ACCOUNT, "vQ/IBAD+AN"),
        (ODBC, "monkey dishwasher"),
        (VALUE, html.escape(VALUE[2:-2])),
        ("这是一个很长很长的数据库密码", json.dumps("很长很长的数据库密码")[1:-1]),
        ("P@ssw0rd-Walnut-77", re.escape("ssw0rd-Walnut-77")),
        ("P@ssw0rd-Walnut-77", repr(re.escape("ssw0rd-Walnut-77"))[1:-1]),
        ("hunter22", b"hunter22".hex()),
        ("P@ssw0rd-Walnut-77", b"ssw0rd-Wal".hex()),
        ("P@ssw0rd-Walnut-77", base64.b64encode(b"ssw0rd-Walnu").decode()),
        ("a/b+c=d:e?f/9Z+q", "a%2fb%2bc%3dd%3ae%3ff%2f9Z"),
        ("Grün-Wälder-7ü", "Gr&#252;n-W&#228;lder-7&#252;"),
        ("Tom&Ann<3&Bo", "Tom\\u0026Ann\\u003c3\\u0026Bo"),
        ("https://example.org/production/walnut-tree-secret-42", "walnut-tree-secret-42"),
        ("https://example.org/hook/WalnutTreeHouse77/?a=1", "nutTreeHouse7"),
        (json.dumps({"user": "ana", "credential": "walnut-tree-house"}), "walnut-tree-house"),
    ],
)
def test_a_part_of_a_value_is_masked(value, part):
    assert Masker([value]).text(f"({part})") == "(***)"


@pytest.mark.parametrize("user", ["a", "ab", "abc"])
def test_a_password_is_masked_within_base64(user):
    before, after = Masker([DATABASE]).text(base64.b64encode(f"{user}:P@ssw0rd-Walnut-77".encode()).decode()).split("***")
    assert len(before) <= 6
    assert len(after.rstrip("=")) <= 1


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("postgresql://postgres:postgres@db/production", "postgresql://x"),
        ("db://u:hunter22@k8s-production-db/b2b_production_orders?driver=ODBC%20Driver%2018", "production_orders, ODBC Driver 18"),
        ("https://example.org/x7Kq9ZpL2mVw/production-subscriptions", "production-subscriptions"),
        ("https://example.org/sales-data-2026?sig=x7Kq9ZpL2mVw", "sales-data-2026"),
        ("scott/Tiger77x@db.example.org:1521/production", "db.example.org:1521"),
        ("b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtzc2gtZW", "AAAAAAAAAAAAAPA/AAAAAAABAAAAMwAAAAAABG5v"),
    ],
)
def test_names_and_padding_stay_readable(value, text):
    assert Masker([value]).text(text) == text


def test_ordinary_text_stays_readable():
    text = """postgresql://other@db-1.example.org:5432/production?sslmode=require is for reports in production-like sales_2026.
        https://hooks.example.org/services/ {"type": "service_account"} a dishwasher on 2026-01-15: 0.12345678 ------------"""
    assert Masker([DATABASE, WEBHOOK, ACCOUNT, ODBC, "production-X9", "k2026-01-15", "a12345678b", "a--------b"]).text(text) == text

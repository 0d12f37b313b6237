"""The values that a notebook gets for a job's parameters."""

from datetime import date, datetime
from decimal import Decimal
from pathlib import Path

import pytest
from nbformat import v4

from regent_jupyter.jobs.parameters import JobError, check, inject


def notebook_of(source, *later):
    """Without a source, no cell has the tag."""
    tagged = [] if source is None else [v4.new_code_cell(source, metadata={"tags": ["parameters"]})]
    return v4.new_notebook(cells=tagged + [v4.new_code_cell(each) for each in later])


def injected(source, **parameters):
    notebook = notebook_of(source, f"print({', '.join(parameters)})")
    inject(notebook, parameters, "python", Path())
    warnings, names = check(notebook, parameters)["warnings"], {}
    exec(notebook.cells[-2].source, None, names)
    return names, warnings


def test_a_value_stays_data_and_takes_the_type_of_its_default():
    text = "\"'''\\n\n%time 北方 {x} $HOME\u2028\0"
    source = "%env A=1\nn: int = 1\nf = .5\nb = True\nl = []\nzip = ''"
    names, warnings = injected(source, n="3", f="2", b="False", l="[1]", zip="012", t=text)
    assert repr(names) == repr({"n": 3, "f": 2.0, "b": False, "l": [1], "zip": "012", "t": text})
    assert warnings == []


@pytest.mark.parametrize("parameters", [{"n": "x"}, {"n": "NaN"}, {"n": "true"}, {"class": ""}, {"a=1;b": ""}])
def test_an_invalid_parameter_is_refused(parameters):
    with pytest.raises(JobError):
        injected("n = 1", **parameters)


@pytest.mark.parametrize(
    ("source", "text", "value"),
    [
        ("x: bool | None = None", "false", False),
        ("x: typing.Optional[int] = 3", "None", None),
        ("x: 'Union[None, float]' = None", "2", 2.0),
        ("x: Annotated[int, 'days']", "07", 7),
        ("x = None  # type: int", "5", 5),
        ("x: float = 1", ".5", 0.5),
        ("x: str = 1", "007", "007"),
        ("x: str | None = None", "None", "None"),
        ("x: str | int = ''", "007", "007"),
        ("x: Literal['auto', 5] = 'auto'", "5", 5),
        ("x: Sequence[str] = ()", "['a']", ["a"]),
        ("x: list[bool] = []", '["false", true]', [False, True]),
        ("x: 'dict[str, date] | None' = None", '{"a": "2026-01-02"}', {"a": date(2026, 1, 2)}),
        ("x: tuple[float, ...] = ()", "[1]", (1.0,)),
        ("x: tuple[int, str]", '[1, "2"]', (1, "2")),
        ("x: tuple[int, Any]", '[1, "2"]', (1, "2")),
        ("x: set[int]", "[]", set()),
        ("x: Literal['a'] | None", "None", None),
        ("x: Literal['auto'] | int", "5", 5),
        ("x: Any = 1", "2.5", 2.5),
        ("x: dt.date | None = None", "2026-01-02", date(2026, 1, 2)),
        ("x: datetime", "2026-01-02 03:04Z", datetime.fromisoformat("2026-01-02 03:04Z")),
        ("x = Path('a')", "b'c", Path("b'c")),
        ("x = Decimal('1')", "0.10", Decimal("0.10")),
        ("x = 24 * 7", "5", 5),
        ("x = 9 ** 9 ** 9 ** 9", "5", 5),
        ("day = 24\nx = -day / 2", "5", 5.0),
        ("x = int(os.environ['X'])", "5", 5),
        ("x = not y", "TRUE", True),
        ("x = f'{y}' + 'a' * 3", "5", "5"),
        ("x = (1, 2)", "[3]", (3,)),
        ("x = {1}", "[3]", {3}),
        ("y, (x, z) = 'a', (1, 2)", "5", 5),
        ("y = x = {}", '{"a": null}', {"a": None}),
        ("files = !ls\nlen?\nx = 1", "5", 5),
        ("%%capture\nif y:\n    %time f()\n    x = 1", "5", 5),
        ("y = (7\n% 2)\nawait f()\nx = 1", "5", 5),
        ("  x = 1", "5", 5),
        ("x = 1\ndef f():\n    x: str = ''", "5", 5),
    ],
)
def test_the_annotation_or_the_default_gives_the_type(source, text, value):
    assert repr(injected(source, x=text)) == repr(({"x": value}, []))


UNTYPED = [None, "y = 1", "x = None", "x: Shop | None = None"]


@pytest.mark.parametrize("source", UNTYPED)
@pytest.mark.parametrize(
    ("text", "kind"),
    [("false", "bool"), ("True", "bool"), ("off", "bool"), ("0", "int"), ("30", "int"), ("-.5", "float"), ("[]", "list"), ("{}", "dict")],
)
def test_a_value_without_a_type_is_refused_if_it_may_not_be_meant_as_text(source, text, kind):
    with pytest.raises(JobError, match=f'"x: {kind}"'):
        injected(source, x=text)


@pytest.mark.parametrize("source", UNTYPED)
def test_none_without_a_type_is_refused(source):
    with pytest.raises(JobError, match="leave it out"):
        injected(source, x="None")


@pytest.mark.parametrize("source", UNTYPED)
@pytest.mark.parametrize("text", ["north", "", "007", "2027-01-31", "1,2", "nan", "[draft]"])
def test_any_other_value_without_a_type_is_text(source, text):
    assert injected(source, x=text) == ({"x": text}, [])


def test_only_a_run_can_check_the_value_for_a_computed_default():
    _, [warning] = injected("x = load()", x="false")
    assert "x: int" in warning


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("int", "2.5"),
        ("bool | None", "0"),
        ("date", "today"),
        ("list", "[1e999]"),
        ("list", "[f()]"),
        ("set", "[[]]"),
        ("Decimal", ""),
        ("list[int]", "['a']"),
        ("list[str]", "[null]"),
        ("Literal['daily', 'weekly']", "dayly"),
    ],
)
def test_a_value_that_does_not_fit_the_annotation_is_refused(kind, text):
    with pytest.raises(JobError, match='"x" must be'):
        injected(f"x: {kind} = None", x=text)


def test_nothing_is_run_to_find_the_differences_from_the_types_of_0_5_0(tmp_path):
    notebook = notebook_of(f"a = 1\nb: bool | None = None\nc = 24 * 7\nd = ''\ne: str = 1\nf = open({str(tmp_path / 'ran')!r}, 'w')")
    given = {"a": "5", "b": "false", "c": "5", "d": "007", "e": "5", "f": "5"}
    described = check(notebook, given)
    assert [difference.split('"')[1] for difference in described["differences"]] == ["b", "c", "e", "f"]
    assert described["parameters"][2] == {"name": "c", "expected": "a number", "default": "24 * 7"}
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    ("cells", "why"),
    [
        (["regoin = 'all'", "print(regoin)"], 'does not read it. Did you mean "regoin"?'),
        ([None, "import os", "region = 'all'", "print(region)"], "cell 2 replaces it"),
        (["region = 'all'", "region: str = 'south'; print(region)"], "cell 2 replaces it"),
        (["region = 'all'; query = f'in {region}'", "print(query)"], "only the cell with the tag"),
        ([None, "%matplotlib inline\ndf = load(['region'])  # region\ndays, region = 7, 'all'\nprint(region)"], "cell 1 replaces it"),
        ([None, "def show(): print(region)", "%%time\nregion = 'all'\nshow()"], "cell 2 replaces it"),
        ([None, "if a: region = 1\nelse: region = 2\nprint(region)"], "cell 1 replaces it"),
        ([None, "try: region = load()\nexcept OSError: region = 'all'\nprint(region)"], "cell 1 replaces it"),
        ([None, "with open('a') as file:\n    region = file.read()\n    print(region)"], "cell 1 replaces it"),
        ([None, "for region in regions: print(region)"], "cell 1 replaces it"),
        ([None, "from settings import region; print(region)"], "cell 1 replaces it"),
        ([None, "if __name__ == '__main__':\n    region = 'all'\n    print(region)"], "does not read it"),
        ([None, "def show(region): print(region)\nshow('all'); [region for region in df.region]"], "does not read it"),
        ([None, "def main():\n    region = 'all'\n    print(region)\nmain()"], "does not read it"),
        ([None, "%run other.py", "!ls regions"], "does not read it"),
    ],
)
def test_a_parameter_that_cannot_take_effect_is_refused(tmp_path, cells, why):
    (tmp_path / "other.py").write_text("print(1)")
    with pytest.raises(JobError, match='"region" would have no effect') as refusal:
        inject(notebook_of(*cells), {"region": "north"}, "python", tmp_path)
    assert why in str(refusal.value)


@pytest.mark.parametrize("tagged", [None, "days = 7", "region = 'all'"])
@pytest.mark.parametrize(
    "source",
    [
        "print(f'{region}')",
        "region = region.upper()",
        "region += 's'",
        "try: region\nexcept NameError: region = 'all'",
        "if 'region' not in globals(): region = 'all'\nprint(region)",
        "given = locals()\nregion = given.get('region', 'all')",
        "if is_test: region = 'test'\nprint(region)",
        "def show(): print(region)",
        "def show(): print(region)\ndef main(): show()\nmain()\nregion = None",
        "def show(region=region): print(region)",
        "def main():\n    global region\n    region = region.upper()\nmain()",
        "[region for region in region.split()]",
        "with suppress(KeyError): region = os.environ['REGION']\nprint(region)",
        "df.query('name == @region')",
        "!echo {region}",
        "%%sql\nselect * from sales where name = :region",
        "%%bash -s $region\nregion=$1",
        "%%writefile a.py\nregion = 1\n",
        "%run -i 'my script.py'",
        "%run part.ipynb",
        "exec(open('my script.py').read())",
        "print(region",
    ],
)
def test_a_parameter_that_the_notebook_may_read_is_accepted(tmp_path, tagged, source):
    (tmp_path / "my script.py").write_text("print(region)")
    (tmp_path / "part.ipynb").write_text(v4.writes(notebook_of("region")))
    notebook = notebook_of(tagged, source)
    inject(notebook, {"region": "north"}, "python", tmp_path)
    assert notebook.cells[-2].source.endswith("region = 'north'")


def test_a_function_of_an_earlier_cell_may_read_a_parameter(tmp_path):
    notebook = notebook_of("region = 'all'; print(region)", "show()")
    notebook.cells.insert(0, v4.new_code_cell("def show(): print(region)"))
    inject(notebook, {"region": "north"}, "python", tmp_path)
    assert notebook.cells[-2].source.endswith("region = 'north'")

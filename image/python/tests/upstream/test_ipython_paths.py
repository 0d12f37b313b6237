import pytest
from IPython.core import interactiveshell

from regent_jupyter.kernels import ipython_paths


@pytest.fixture(autouse=True)
def calls(monkeypatch):
    calls = []

    def lookup(*arguments):
        calls.append(arguments)
        return f"{ipython_paths.SHARE}/home"

    for name in ("get_home_dir", "get_ipython_dir"):
        monkeypatch.setattr(interactiveshell, name, lookup)
    return calls


def test_only_a_lookup_without_arguments_is_cached(calls):
    ipython_paths.cache_lookups()
    calls.clear()
    assert interactiveshell.get_home_dir() == interactiveshell.get_home_dir(True)
    assert calls == [(True,)]


@pytest.mark.parametrize("has_function", [False, True], ids=["renamed", "with a new parameter"])
def test_an_unknown_lookup_is_reported_and_the_other_is_still_cached(has_function, calls, monkeypatch, capsys):
    monkeypatch.delattr(interactiveshell, "get_home_dir")
    if has_function:
        monkeypatch.setattr(interactiveshell, "get_home_dir", lambda required: "", raising=False)
    ipython_paths.cache_lookups()
    interactiveshell.get_ipython_dir()
    assert calls == [()]
    assert hasattr(interactiveshell, "get_home_dir") == has_function
    assert "regent: cannot cache get_home_dir of this version of IPython" in capsys.readouterr().err

import json

import pytest

from regent_jupyter.container import settings
from regent_jupyter.jobs import files


@pytest.fixture
def root(tmp_path, monkeypatch):
    """Jupyter's root folder, beside an empty share."""
    for folder in ("share/home", "root", "settings"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "settings/jupyter_server_config.json").write_text(json.dumps({"ServerApp": {"root_dir": str(tmp_path / "root")}}))
    monkeypatch.setattr(files, "FOLDER", tmp_path / "share/.jupyter/jobs")
    monkeypatch.setattr(settings, "FOLDER", tmp_path / "settings")
    return tmp_path / "root"

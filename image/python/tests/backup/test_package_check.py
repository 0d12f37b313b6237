"""tests/packages runs whole backups beside installs."""

import pytest

from regent_jupyter.backup.packages import MANIFEST, PackageCheck


@pytest.mark.parametrize(("fate", "is_missed"), [("archived and deleted", False), ("kept", False), ("deleted", True)])
def test_an_archive_from_an_install_since_the_start_is_missed_only_if_it_is_deleted_unread(tmp_path, monkeypatch, fate, is_missed):
    monkeypatch.chdir(tmp_path)
    check = PackageCheck()
    archive = tmp_path / "home/.packages/zip/a-1.zip"
    archive.parent.mkdir(parents=True)
    archive.touch()
    check.note_archived(MANIFEST)
    if "archived" in fate:
        check.note_archived("./home/.packages/zip/a-1.zip")
    if "deleted" in fate:
        archive.unlink()
    assert check.has_missed_archive() == is_missed

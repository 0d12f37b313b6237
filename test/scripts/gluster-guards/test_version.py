"""The version gate, through the entry points that services use."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from gluster_guards import __main__ as entry

PACKAGE = Path(entry.__file__).parent


@pytest.fixture
def install(tmp_path, monkeypatch):
    def install_glusterfs(script):
        (tmp_path / "glusterfs").write_text(f"#!/bin/sh\n{script}")
        (tmp_path / "glusterfs").chmod(0o755)

    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    return install_glusterfs


def run(*arguments):
    return subprocess.run([sys.executable, "-IBS", entry.__file__, *arguments], capture_output=True, text=True)


def test_a_guard_runs_on_the_recorded_version(recording, install, tmp_path):
    install(f"echo {recording['version']}")
    assert run().returncode == 0
    assert "not written by GlusterFS" in run("clean_brick", tmp_path, tmp_path).stdout


@pytest.mark.parametrize("guard", entry.GUARDS)
def test_no_guard_starts_on_an_untested_version(guard, install):
    install("echo glusterfs 12.0")
    result = run(guard)
    assert (result.returncode, 'untested on "glusterfs 12.0"' in result.stderr) == (3, True)


@pytest.mark.parametrize(("version", "status"), [("glusterfs 11.1", 0), ("glusterfs 9.6", 3), ("glusterfs 100.1", 3), ("", 3)])
def test_the_major_version_decides(version, status, install):
    install(f"echo {version}")
    assert run().returncode == status


def test_a_running_process_keeps_its_guards_after_a_package_upgrade(install, monkeypatch):
    install("echo glusterfs 11.1")
    monkeypatch.setenv("REGENT_GLUSTERFS_VERSION", run().stdout.strip())
    install("echo glusterfs 12.0")
    assert run().returncode == 0


def test_a_failure_to_read_the_version_is_no_refusal_so_it_is_retried(install):
    install("exit 3")
    assert run().returncode == 1


def test_no_module_can_run_without_the_gate():
    assert [file.name for file in PACKAGE.glob("*.py") if "__name__" in file.read_text()] == ["__main__.py"]

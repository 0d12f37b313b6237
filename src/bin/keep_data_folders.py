"""Keeps the data folders mounted."""

import runpy
import sys
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[1] / "storage/data-folders")
runpy.run_module("keep_mounted", run_name="__main__")

import os
import sys

sys.path.insert(0, os.path.dirname(__file__))
from regent_jupyter.container.exit_guard import main

main(*map(int, sys.argv[1:]))

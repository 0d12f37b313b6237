import os
import sys

sys.path.insert(0, os.path.dirname(__file__))
from regent_jupyter.etcd.status import main

main()

"""
python FLAGS -c SOURCE (PATH | -m MODULE) ARGUMENT…: starts a program as Python would, but exits on the call of its `main`.

The program thus runs its imports and does not act on this machine. Prints the files of all of Regent's modules that it has loaded.
"""

import os
import runpy
import sys


def exit_at_main(frame, _event, _argument):
    if frame.f_code.co_name == "main" and frame.f_globals["__name__"].startswith(("regent", "__main__")):
        modules = [module for name, module in sys.modules.items() if name.startswith("regent")]
        print(frame.f_code.co_filename, *(module.__file__ for module in modules), sep="\n", flush=True)
        os._exit(0)


sys.settrace(exit_at_main)
if sys.argv[1] == "-m":
    del sys.argv[:2]
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
else:
    del sys.argv[0]
    if not sys.flags.safe_path:
        sys.path[0] = os.path.dirname(sys.argv[0])
    runpy.run_path(sys.argv[0], run_name="__main__")
sys.exit("the program did not call main")

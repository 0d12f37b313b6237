# For Jupyter's server and every other command of Jupyter.
import hashlib
import hmac
import sys

sys.path.append("/usr/lib/regent/python")
from regent_jupyter.packages.jupyter import find_config, find_data
from regent_signatures import FolderSignatureStore

find_data()
if not sys.argv[0].endswith("/regent_standby.py"):
    find_config()

c.NotebookNotary.store_factory = FolderSignatureStore
try:
    # The same in every container, as the cookies' secret is: what was trusted in one is trusted in all.
    with open("/etc/regent/jupyter_cookie_secret", "rb") as file:
        c.NotebookNotary.secret = hmac.digest(file.read(), b"notebook signatures", hashlib.sha256)
except OSError:
    pass

# A server that the user has installed keeps its own contents manager.
if sys.prefix == "/opt/jupyter":
    c.ServerApp.contents_manager_class = "regent_jupyter.outputs.contents.OutputsContentsManager"
    # regent_jupyter.versions keeps deleted files. A desktop trash would be invisible, and would never expire.
    c.FileContentsManager.delete_to_trash = False
    c.FileContentsManager.always_delete_dir = True
# A terminal in Jupyter's root shows it by its short path.
in_notebooks = '[ ! . -ef /shared/notebooks ] || cd /shared/notebooks; exec /bin/bash -l'
c.ServerApp.terminado_settings = {"shell_command": ["/usr/lib/regent/expendable", "/bin/sh", "-c", in_notebooks]}

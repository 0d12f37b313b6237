"""write.py OUTPUT: writes OUTPUT.tar.gz and OUTPUT.json with the Regent of the container that it runs in. See README.md."""

import json
import sys
import tarfile
from pathlib import Path

from support.checkpoint_kernel import LOAD, Launcher, Node
from support.checkpoint_notebooks import read_notebook

if __name__ == "__main__":
    notebook = read_notebook("releases/notebook.txt")
    node = Node(Path("/"), Launcher())
    kernel = node.kernel(LOAD, *notebook.cells)
    kernel.wait_for_background_save()
    with tarfile.open(f"{sys.argv[1]}.tar.gz", "w:gz") as archive:
        for path in sorted(node.folder.iterdir()):
            archive.add(path, path.name)
    results = {probe: kernel.probe(probe) for probe in notebook.probes}
    Path(f"{sys.argv[1]}.json").write_text(json.dumps(results, indent=2) + "\n")
    node.close()

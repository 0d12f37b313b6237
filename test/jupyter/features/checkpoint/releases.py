import shutil

from image_node import USER, equal, start_node
from support.checkpoint_kernel import listed
from support.checkpoint_notebooks import RELEASES, install_release

node = start_node()
assert RELEASES
for release in RELEASES:
    expected = install_release(node, release)
    for path in node.home.rglob("*"):
        shutil.chown(path, USER)
    kernel = node.kernel("pass")
    equal(listed(kernel.output), {"lazy"})
    equal({probe: kernel.probe(probe) for probe in expected}, expected)
    equal(kernel.value("os.getcwd(), sys.path[-1]"), (str(node.home.resolve()), "/shared/home/lib"))
    # The restored sys.path must still lead to the modules that have moved since that release.
    kernel.run("import regent_jupyter.versions")
    equal(kernel.save(), {})
    kernel.kill()
    shutil.rmtree(node.folder)

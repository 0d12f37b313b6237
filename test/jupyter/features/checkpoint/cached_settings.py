from image_node import equal, start_node
from support.checkpoint_kernel import LOAD, listed

node = start_node()
setup = """
import locale, os, tempfile, time
os.environ.update(TZ="Asia/Shanghai", LC_ALL="de_DE.UTF-8", TMPDIR=os.getcwd())
time.tzset(); locale.setlocale(locale.LC_ALL, ""); os.umask(0o027)
tempfile.tempdir = None
"""
kernel = node.kernel(LOAD, setup, "del tempfile")
equal(listed(kernel.fail_over()), set())
probe = "time.localtime(0).tm_hour, time.tzname[0], f'{1234.5:n}', __import__('tempfile').gettempdir() == os.getcwd(), os.umask(0)"
equal(kernel.value(probe), (8, "CST", "1.234,5", True, 0o027))

from regent_jupyter.kernels.server.setup import CONFIG, install, keep_spare_kernel

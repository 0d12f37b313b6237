from regent_jupyter.kernels.server.registry import registry

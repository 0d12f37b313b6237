from regent_jupyter.server.compat import install

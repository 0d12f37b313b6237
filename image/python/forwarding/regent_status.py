from regent_jupyter.server.status import install

from regent_jupyter.server.readiness import install

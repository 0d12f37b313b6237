from regent_jupyter.server.lab_state import install

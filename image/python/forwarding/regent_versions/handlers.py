from regent_jupyter.versions.handlers import install

from regent_jupyter.outputs.handlers import install

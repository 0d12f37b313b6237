from regent_jupyter.packages.lab import install

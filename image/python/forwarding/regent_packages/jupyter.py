from regent_jupyter.packages.jupyter import find_config, find_data

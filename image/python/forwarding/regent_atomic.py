from regent_jupyter.contents.atomic import start_sweeping

from regent_jupyter.packages.lab_page import server_config, update_links

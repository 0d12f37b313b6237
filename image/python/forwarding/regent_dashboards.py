from regent_jupyter.dashboards import handler

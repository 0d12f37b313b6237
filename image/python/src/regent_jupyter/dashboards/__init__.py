"""
Serves the user's ports at /proxy/PORT/. Jupyter checks the login, and the supervisor of the port's container makes the connection.

May import: container, kernels.link, kernels.server, upstream.patch, regent_sockets.
"""

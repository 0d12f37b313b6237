"""
Kernels and terminals that outlive the Jupyter server.

`supervisor` runs in every container and owns the processes and their buffered output. `server` is loaded by Jupyter, and reaches the
supervisors through `link`.

May import: container, packages.layout, upstream.patch.
"""

"""
The service `kernels`. It runs as the notebook user, and imports nothing of Jupyter, to stay small.

May import: container, dashboards.links, dashboards.tunnel, jobs, kernels.link, kernels.share_probe, kernels.user_python, lease.kernels,
outputs.area, outputs.flusher, outputs.runs, packages.disk, packages.layout, regent_checkpoint.memory, regent_checkpoint.records,
regent_sessions, reports.attachment.
"""

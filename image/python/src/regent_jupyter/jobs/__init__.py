"""
Scheduled jobs inside a container: their files on the share, the process that executes a notebook, and Jupyter's routes. The daemon makes
every decision (src/machines/jobs/jobs.machine.ts), and the kernel supervisor owns the processes.

May import: container, kernels.user_python, packages.jupyter, packages.layout, reports.convert, reports.links.
"""

# The kernel supervisor's socket for jobs: kernels/supervisor/job_service.py.
SOCKET = "/run/regent/kernels/jobs"
MAX_LINE_BYTES = 128 << 20

"""The service `kernels`. It runs as the notebook user, and imports nothing of Jupyter, to stay small."""

from regent_jupyter.lease.kernels import KernelLease

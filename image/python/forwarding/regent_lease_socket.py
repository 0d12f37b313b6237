from regent_jupyter.lease.publisher import LeaseSocket

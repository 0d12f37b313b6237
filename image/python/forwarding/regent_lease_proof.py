from regent_jupyter.lease.proof import now, read_proof

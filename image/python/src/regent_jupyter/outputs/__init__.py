"""
Keeps the output of cells whose page is gone. The kernel supervisor records it (`journal`, `area`, `store`), and the Jupyter server merges
it into the notebook's file (`reconciler`, `merge`, `ledger`) and shows it to other pages (`handlers`).

May import: container, contents, jobs.relay, kernels.server, versions.
"""

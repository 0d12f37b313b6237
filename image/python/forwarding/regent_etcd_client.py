from regent_jupyter.etcd.client import FAILURES, Client, private_etcd, retry

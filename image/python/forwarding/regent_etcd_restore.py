from regent_jupyter.etcd.restore import write_back

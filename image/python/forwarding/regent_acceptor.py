from regent_jupyter.server.acceptor import Acceptor

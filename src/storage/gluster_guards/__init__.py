"""
Programs that run as root beside GlusterFS, and compensate for its known defects. They use only the standard library of Python 3.11.

keep-bricks.sh starts a brick's guards, and start-relayed-client.sh that of a client. Both go through __main__.py and its version gate.
Services that outlive a version of Regent run from a copy of this folder, so nothing here may refer to a file outside it.
"""

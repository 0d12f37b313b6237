"""
What Regent needs of other projects beyond their public interfaces.

`inventory` lists it, and the image build runs `check` on that list and on every `@override`. Only `patch` is imported at run time.

May import: kernels.spare_app, regent_checkpoint.upstream, regent_history.
"""

"""`python -m tutti`."""

import gc
import os
import sys

if __name__ == "__main__":
    if sys.path[0] == os.getcwd():  # `python -m` has added it, but a step would not have it.
        del sys.path[0]
    if sys.argv[1:2] == ["export"]:
        # An export mostly imports, which creates many objects and little garbage.
        gc.set_threshold(100_000)
    from tutti._cli.main import main

    sys.exit(main(sys.argv[1:]))

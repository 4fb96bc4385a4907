"""What the package promises about all of its public names."""

import subprocess
import sys


def test_all_names_import_without_optional_packages():
    program = "from tutti import *\nprint(step.__name__)\nAsyncClient('127.0.0.1:1')"
    done = subprocess.run([sys.executable, "-S", "-c", program], capture_output=True, text=True, check=False)
    assert done.stdout == "step\n"
    assert "ImportError: tutti.AsyncClient needs the package httpx" in done.stderr

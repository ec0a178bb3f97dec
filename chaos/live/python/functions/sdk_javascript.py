"""The checks of sdks.py for JavaScript."""

import sys
from pathlib import Path

from sdks import main

main(Path(sys.argv[1]).resolve(), ["javascript"])

"""The full drill with three-node regions."""

import sys

from geo.drill import Drill, main

main(Drill(sys.argv[1], nodes=3, is_full=True))

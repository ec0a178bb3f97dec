"""The full drill over links with a round trip of 100 ms and 1% loss."""

import sys

from geo.drill import Drill, main

main(Drill(sys.argv[1], round_trip_ms=100, loss_percent=1, is_full=True))

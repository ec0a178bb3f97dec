"""The differential test of all tables, with crashed servers and lost slots, on the oldest supported PostgreSQL."""

from database import OLDEST
from postgres_differential import FAULTS, main

main(OLDEST, seed=113, faults=FAULTS[3:])

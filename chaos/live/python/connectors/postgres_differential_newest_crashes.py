"""The differential test of all tables, with crashed servers and lost slots, on the newest supported PostgreSQL."""

from database import NEWEST
from postgres_differential import FAULTS, main

main(NEWEST, seed=118, faults=FAULTS[3:])

"""The differential test of all tables, with a killed worker and lag, on the oldest supported PostgreSQL."""

from database import OLDEST
from postgres_differential import FAULTS, main

main(OLDEST, seed=13, faults=FAULTS[:3])

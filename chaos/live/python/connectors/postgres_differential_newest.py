"""The differential test of all tables, with a killed worker and lag, on the newest supported PostgreSQL."""

from database import NEWEST
from postgres_differential import FAULTS, main

main(NEWEST, seed=18, faults=FAULTS[:3])

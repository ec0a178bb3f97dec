"""The differential test of copies and mirrors, with all tables and faults, on the oldest supported PostgreSQL."""

from database import OLDEST
from postgres_differential import main

main(OLDEST, seed=13)

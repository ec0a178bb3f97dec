"""The differential test of copies and mirrors, with all tables and faults, on the newest supported PostgreSQL."""

from database import NEWEST
from postgres_differential import main

main(NEWEST, seed=18)

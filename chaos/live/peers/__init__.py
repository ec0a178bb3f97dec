"""Measures running servers side by side with their stock clients; `docs/internals/comparing.md` is the manual.

`plan` says what runs in which order, `rounds` runs it, `legs` makes one measurement out of the commands of a `driver`.
`record` is the raw data, and `figures`, `table` and `chart` are pure functions of it.
"""

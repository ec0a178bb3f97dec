"""Random tables, and the SQL of random changes to their rows and columns."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

from .values import EXTREMES, WIDER, value

CASCADE = "on update cascade on delete cascade"
# By table: its fixed columns, and what follows its list of columns. A table follows the one that it depends on.
SHAPES = {
    "plain": ("id int8 primary key, twice int8 generated always as (2 * id) stored", ""),
    "compound": ("id numeric, area text default 'a\"é', day date default '2024-01-02', primary key (area, id, day)", ""),
    "counted": ("id int, number int generated always as identity primary key, other int generated always as identity", ""),
    "indexed": (
        "id int not null unique, number serial primary key",
        "; alter table indexed replica identity using index indexed_id_key",
    ),
    "whole": ("id text primary key", "; alter table whole replica identity full"),
    "keyless": ("id int", "; alter table keyless replica identity full"),
    "parted": (
        "id int primary key",
        "partition by hash (id)"
        + "".join(f"; create table part{n} partition of parted for values with (modulus 2, remainder {n})" for n in range(2)),
    ),
    "tree": (f"id int primary key, parent int references tree {CASCADE}", ""),
    "ancestor": ("id int primary key", ""),
    "heir": ("primary key (id)", "inherits (ancestor)"),
    "customers": ("id int primary key", ""),
    "orders": (f"id int primary key, parent int references customers {CASCADE}", ""),
}
PARENTS = {"tree": "tree", "orders": "customers"}
# The column with values that the mirror must store as text.
EXTREME = "extreme"


@dataclass
class Alteration:
    source: str
    # Runs when the sink has caught up, or has stopped with a reason that matches `stop`.
    copy: str = ""
    stop: str | None = None


class Table:
    def __init__(self, name: str, random: Random, kinds: Iterator[str], width: int) -> None:
        self.name, self.random, self.kinds = name, random, kinds
        self.numbers = itertools.count(1)
        self.rows = name if name == "parted" else f"only {name}"
        own = ["text", *random.sample(list(WIDER), 2), *itertools.islice(kinds, width)]
        self.columns = {self.new_name(): kind for kind in own}
        if name != "heir":
            self.columns[EXTREME] = random.choice(list(EXTREMES))

    def new_name(self) -> str:
        return self.random.choice(["{}{}", '"{} É{}"', '"{}""{}"']).format(self.name[0], next(self.numbers))

    def create(self) -> str:
        fixed, rest = SHAPES[self.name]
        return f"create table {self.name} ({fixed}, {', '.join(map(' '.join, self.columns.items()))}) {rest}"

    def value(self, column: str) -> str:
        return value(self.random, self.columns[column], column == EXTREME)

    def pick(self, count: int, rows: str | None = None) -> str:
        return f"(select id from {rows or self.rows} order by md5(id::text || '{self.random.random()}') limit {count})"

    def insert(self) -> str:
        self.last_id = next(self.numbers)
        row = {"id": str(self.last_id)} | {column: self.value(column) for column in self.columns}
        if self.name in PARENTS:
            row["parent"] = self.pick(1, PARENTS[self.name])
        copies = self.random.randint(1, 3) if self.name == "keyless" else 1
        return f"insert into {self.name} ({', '.join(row)}) select {', '.join(row.values())} from generate_series(1, {copies})"

    def change(self) -> str:
        random, rows = self.random, self.rows
        column = random.choice(list(self.columns))
        update = f"update {rows} set {column} = {self.value(column)}"
        one = f"id = {self.pick(1)}"
        if self.name == "keyless":
            one = f"ctid = (select min(ctid) from keyless where {one})"
        new_key = "number = default" if self.name in ("counted", "indexed") and random.random() < 0.5 else None
        unused = f"(select min(n) from generate_series(1, {next(self.numbers)}) n where n not in (select id::int from {rows}))"
        weights = {
            self.insert(): 30,
            f"{update} where {one}": 15,
            f"{update} where id in {self.pick(5)}": 15,
            f"update {rows} set {new_key or f'id = {unused}'} where {one}": 20,
            f"delete from {rows} where {one}": 10,
            f"savepoint undone; delete from {rows}; rollback to undone": 3,
            f"truncate {rows} cascade": 2,
        }
        return random.choices(list(weights), list(weights.values()))[0]

    def alter(self) -> Alteration:
        names = [name for name in self.columns if name != EXTREME]
        column, new, alter = self.random.choice(names), self.new_name(), f"alter table {self.name}"
        narrow = [name for name in names if self.columns[name] in WIDER]
        choices = ["add", "default", "rename", "rewrite", "replace", "vacuum"] + ["drop"] * (len(names) > 2)
        match choice := self.random.choice(choices + ["widen"] * 4 * bool(narrow) + ["partition"] * 4 * (self.name == "parted")):
            case "add" | "default":
                self.columns[new] = next(self.kinds)
                add = f"{alter} add {new} {self.columns[new]}"
                return Alteration(add + f" default {self.value(new)}" * (choice == "default"), add, "has no column")
            case "rename":
                self.columns[new] = self.columns.pop(column)
                return Alteration(*[f"{alter} rename {column} to {new}"] * 2, "has no column")
            case "drop":
                del self.columns[column]
                return Alteration(*[f"{alter} drop {column}"] * 2)
            case "widen":
                column = self.random.choice(narrow)
                kind = self.columns[column] = WIDER[self.columns[column]]
                widen = f"{alter} alter {column} type {kind}"
                return Alteration(widen, f"{widen} using {column}::text::{kind}", "alter the column like the source's")
            case "rewrite":
                return Alteration(f"{alter} alter {column} type {self.columns[column]} using {self.value(column)}")
            case "replace":
                return Alteration(f"{alter} drop {column}; {alter} add {column} {self.columns[column]}")
            case "partition":
                attach = f"{alter} attach partition part0 for values with (modulus 2, remainder 0)"
                detached = f"{alter} detach partition part0; delete from part0 where id % 2 = 0; {attach}"
                return Alteration(self.random.choice(["truncate part1", detached]))
        return Alteration(f"vacuum full {self.name}")

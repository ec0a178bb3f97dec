"""PostgreSQL's types with random values, and the settings that change their text."""

import struct
from random import Random

DEFINITIONS = """create type mood as enum ('good', 'so, "so"'); create type pair as (n numeric(5,2), at timestamptz, note text);
    create domain price as numeric(6,2); create domain flags as bool[]; create domain blob as bytea"""
SETTINGS = {
    "DateStyle": ["German", "SQL, DMY", "Postgres, MDY", "ISO, YMD"],
    "TimeZone": ["Asia/Kolkata", "America/St_Johns", "Europe/Amsterdam"],
    "IntervalStyle": ["postgres", "sql_standard", "postgres_verbose"],
    "extra_float_digits": ["-5", "0", "3"],
    "bytea_output": ["escape", "hex"],
    "array_nulls": ["on", "off"],
    "xmloption": ["content", "document"],
    "standard_conforming_strings": ["on", "off"],
    "quote_all_identifiers": ["on", "off"],
    "transform_null_equals": ["on", "off"],
    "client_encoding": ["UTF8", "LATIN1"],
    "default_transaction_isolation": ["read committed", "repeatable read"],
    "search_path": ["public", "pg_catalog"],
}
TEXTS = ["", " ", "NULL", "007", "a,b", "{}", "abcde  ", "'); -- \\ \"\n\t", "é😀", "\\x00", "[1]"]
TIMESTAMPS = ["2024-12-31 23:59:59.75", "1969-12-31 23:59:59.999999", "1582-10-10 00:00", "2024-10-27 02:30"]
SAMPLES = {
    "bool": ["t", "f"],
    "int2": ["-32768", "0", "7"],
    "int4": ["-2147483648", "2147483647", "7"],
    "int8": ["-9223372036854775808", "9007199254740993"],
    "oid": ["4294967295"],
    "float4": ["1.1", "-0", "NaN", "-Infinity", "1e-45"],
    "float8": ["5e-324", "-0", "NaN", "Infinity", "1e23"],
    "numeric": ["123456789012345678901234567890123456789012.1230", "NaN", "-0.000"],
    "numeric(8,2)": ["-999999.99", "0.01", "100"],
    "numeric(12,4)": ["0.0049", "-1.2345"],
    "numeric(38,10)": ["-" + "9" * 28 + "." + "9" * 10, "1e-10"],
    "money": ["-1234.56", "0", "92233720368547758.07"],
    "text": TEXTS,
    "varchar(5)": ["", "éé   ", "abcde"],
    "char(3)": ["", "a", "abc"],
    '"char"': ["a", ""],
    "name": ["x" * 63, ""],
    "bit(3)": ["101"],
    "varbit": ["", "0010"],
    "bytea": ["\\x00ff10", ""],
    "uuid": ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"],
    "json": ['{"b": 1.10,\n "b": []}', '"1"', "null", "1e400"],
    "jsonb": ['{"a": [1.0, null]}', "null", '""', "[" * 200 + "]" * 200],
    "jsonpath": ["$.a[*] ? (@ > 1)"],
    "xml": ["<a b='1'/>", "text <b/>"],
    "date": ["2024-02-29", "0001-01-02", "9999-12-31"],
    "time": ["00:00", "24:00", "01:02:03.000001"],
    "timetz": ["01:02:03.456789+05:30", "24:00-15"],
    "timestamp(0)": TIMESTAMPS,
    "timestamp": TIMESTAMPS,
    "timestamptz": [f"{time}+05:45" for time in TIMESTAMPS],
    "interval": ["1 year -2 days 3.5 seconds", "0", "-1 days +25:00:00.000001"],
    "interval day": ["1 month 3 days"],
    "inet": ["10.0.0.1/8", "::1"],
    "cidr": ["10.0.0.0/8"],
    "macaddr": ["08:00:2b:01:02:03"],
    "macaddr8": ["08:00:2b:01:02:03:04:05"],
    "point": ["(0.30000000000000004,2.5)"],
    "line": ["{1,2,3}"],
    "lseg": ["[(0,0),(1,1)]"],
    "box": ["(1,1),(0,0)"],
    "path": ["[(0,0),(1,1)]"],
    "polygon": ["((0,0),(1,1),(1,0))"],
    "circle": ["<(0,0),1>"],
    "tsvector": ["'a b':1A c", ""],
    "tsquery": ["a & !b"],
    "pg_lsn": ["16/B374D848"],
    "int4range": ["[1,5]", "empty"],
    "numrange": ["(1.50,)"],
    "daterange": ["[2024-01-02,2024-03-04)"],
    "tstzrange": ["[2024-01-02,infinity)"],
    "int4multirange": ["{[1,2),[5,9)}", "{}"],
    "mood": ["good", 'so, "so"'],
    "pair": ['(1.5,2024-01-02,"a,""b")', "(,,)"],
    "price": ["12.34"],
    "flags": ["{t,NULL}"],
    "blob": ["\\x00ff"],
}
# Iceberg's types cannot hold them.
EXTREMES = {
    "date": ["infinity", "0044-03-15 BC", "20000-01-01"],
    "timestamp": ["-infinity", "0044-03-15 10:00 BC", "20000-01-01"],
    "timestamptz": ["infinity", "0044-03-15 10:00+00 BC"],
    "numeric(8,2)": ["NaN"],
    "int4[]": ["{{1,2},{3,NULL}}", "[0:1]={1,2}"],
}
WIDER = {
    "int2": "int8",
    "int4": "text",
    "float4": "float8",
    "numeric(8,2)": "numeric(12,4)",
    "numeric(8,2)[]": "numeric(12,4)[]",
    "price": "numeric(12,4)",
    "varchar(5)": "text",
    "date": "timestamp",
    "timestamp(0)": "timestamp",
    "interval day": "interval",
}


def all_types(version: int) -> list[str]:
    kinds = [kind for kind in SAMPLES if version >= 14 or "multirange" not in kind]
    return kinds + [f"{kind}[]" for kind in kinds]


def quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def value(random: Random, kind: str, is_extreme: bool = False) -> str:
    """As SQL."""
    if random.random() < 0.15:
        return f"null::{kind}"
    if is_extreme and random.random() < 0.6:
        text = random.choice(EXTREMES[kind])
    elif kind.endswith("[]"):
        return f"array[{', '.join(value(random, kind[:-2]) for _ in range(random.randrange(4)))}]::{kind}"
    elif kind.startswith("float") and random.random() < 0.5:
        text = repr(struct.unpack_from("f" if kind == "float4" else "d", random.randbytes(8))[0])
    elif kind in ("text", "bytea", "jsonb") and random.random() < 0.4:
        # Too random to compress, so it is stored out of line.
        text = f'"{random.randbytes(2500).hex()}"'
    else:
        text = random.choice(SAMPLES[kind])
    return f"{quoted(text)}::{kind}"

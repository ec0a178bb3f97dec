"""Prints what SQLAlchemy 1.4 or 2 reflects from the database at a URL, and what pandas reads through it."""

import sys

import pandas
import sqlalchemy

OF_SCHEMA = ["get_table_names", "get_view_names", "get_sequence_names", "get_foreign_table_names", "get_enums"]
OF_TABLE = ["get_columns", "get_pk_constraint", "get_foreign_keys", "get_indexes", "get_unique_constraints"]
OF_TABLE += ["get_check_constraints", "get_table_comment"]


def observe(url):
    engine = sqlalchemy.create_engine(url, pool_pre_ping=True)
    inspector = sqlalchemy.inspect(engine)
    yield "schemas", (inspector.default_schema_name, inspector.get_schema_names())
    yield "has_table", [inspector.has_table(name) for name in ("Order-Events", "items", "salaries")]
    for method in OF_SCHEMA:
        yield method, sorted(getattr(inspector, method)())
    for method in OF_TABLE:
        yield method, repr(getattr(inspector, method)("items", "shop"))
    metadata = sqlalchemy.MetaData()
    metadata.reflect(engine)
    yield "reflect", repr(metadata.sorted_tables)
    orders = metadata.tables["orders"].c
    query = sqlalchemy.select(orders.city, orders.amount).where(orders.id.in_([1, 2, 4])).order_by(orders.id).limit(2)
    with engine.connect() as connection:
        yield "streamed", [tuple(row) for row in connection.execution_options(stream_results=True).execute(query)]
    frame = pandas.read_sql_table("Order-Events", engine).filter(regex="^[^_]")
    yield "read_sql_table", (str(frame.dtypes), frame.to_csv())
    engine.dispose()


if __name__ == "__main__":
    for pair in observe(sys.argv[1]):
        print(pair)

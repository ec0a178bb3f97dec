"""The queries of TPC-H and TPC-DS give PostgreSQL's rows in its order.

The queries and the generators of their data belong to the Transaction Processing Performance Council. They are not in this
repository: DuckDB's extensions have them. This is no benchmark, and DuckDB's own results are not used.
"""

from contextlib import ExitStack
from importlib.resources import files

import duckdb
from fixture import FOLDER, run_checks
from oracle import Oracle
from query_sets import Servers, compare, publish

SALES = ["store_sales", "catalog_sales", "web_sales"]
# These dimensions do not shrink with the scale factor, and few of their rows are referenced.
TPCDS_UNUSED_ROWS = """
    delete from date_dim where d_year not between 1998 and 2003;
    delete from time_dim where t_time_sk not in (
        select ss_sold_time_sk from store_sales union select cs_sold_time_sk from catalog_sales
        union select ws_sold_time_sk from web_sales except select null);
    delete from catalog_page where cp_catalog_page_sk not in (
        select cs_catalog_page_sk from catalog_sales union select cr_catalog_page_sk from catalog_returns except select null)"""


def generate(oracle: Oracle, benchmark: str, statements: str) -> dict[str, str]:
    """Loads into PostgreSQL the tables that DuckDB's statements make, and returns the benchmark's queries by name."""
    file = FOLDER / "rows.csv"
    with duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1}) as source:
        extension = files(f"duckdb_extension_{benchmark}") / "extensions" / f"v{duckdb.__version__}"
        source.load_extension(str(extension / f"{benchmark}.duckdb_extension"))
        source.execute(statements)
        for (table,) in source.execute("show tables").fetchall():
            columns = ", ".join(f"{name} {kind}" for name, kind, *_ in source.execute(f"describe {table}").fetchall())
            oracle.postgres.execute(f"create table {table} ({columns})")
            source.execute(f"copy {table} to '{file}' (header false)")
            with oracle.postgres.cursor().copy(f"copy {table} from stdin (format csv)") as copy:
                copy.write(file.read_bytes())
        return {f"{benchmark} {number}": query for number, query in source.execute(f"from {benchmark}_queries()").fetchall()}


def tpch(servers: Servers) -> None:
    oracle = servers.schema("tpch")
    queries = generate(oracle, "tpch", "call dbgen(sf = 0.01)")
    oracle.postgres.execute("create index on lineitem (l_partkey); create index on lineitem (l_orderkey)")
    publish(oracle, ["lineitem", "orders", "partsupp"])
    compare(oracle, queries, refused={})


def tpcds(servers: Servers) -> None:
    oracle = servers.schema("tpcds")
    queries = generate(oracle, "tpcds", f"call dsdgen(sf = 0.01); {TPCDS_UNUSED_ROWS}")
    large = ["date_dim", "time_dim", "inventory", "customer", "customer_demographics", "household_demographics"]
    publish(oracle, [*SALES, *large, "store_returns", "catalog_returns"])
    compare(oracle, queries, refused={})


if __name__ == "__main__":
    with ExitStack() as stack:
        run_checks([tpch, tpcds], Servers(stack), stack.close)

"""DuckDB reads all kinds of table and column, through the catalog and from their directories. It is not part of CI.

It needs `duckdb`, `duckdb-extensions` and `duckdb-extension-{avro,httpfs,iceberg}` of one version from PyPI."""

from contextlib import ExitStack

import all_types
import duckdb
from connectors.fixture import grants
from duckdb_extensions import import_extension
from fixture import FOLDER, Tables, record
from region import Region

tables = Tables(Region(FOLDER, "one", *grants()))
tables.node.http("PUT", "/admin/v2/namespaces/public/default/schemaCompatibilityStrategy", "BACKWARD")
database = duckdb.connect(config={"extension_directory": str(FOLDER / "extensions"), "autoinstall_known_extensions": False})
for extension in ("avro", "httpfs", "iceberg"):
    import_extension(extension, con=database)
    database.load_extension(extension)
for mode in ("append", "latest"):
    tables.enable(mode, mode=mode, commitIntervalMs=1000)
    for kind, keys, amount in (("int", "abcdefgh", 1), ("long", "a", 100)):
        for key in keys:
            tables.send_avro(mode, record(amount=kind), [{"amount": amount}], partition_key=key)
        tables.wait_for(mode, backlog=0)
endpoint = f"http://127.0.0.1:{tables.node.ports['http']}/iceberg"
database.sql(
    f"ATTACH '' AS meridian (TYPE iceberg, ENDPOINT '{endpoint}', AUTHORIZATION_TYPE 'none', SUPPORT_NESTED_NAMESPACES true)"
)
for mode, expected in (("append", (9, 108)), ("latest", (8, 107))):
    for source in (f'meridian."public.default".{mode}', f"iceberg_scan('{tables.status(mode)['location']}')"):
        [found] = database.sql(
            f"SELECT count(*), sum(amount) FROM {source} WHERE __time > '2020-01-01' AND amount > 0"
        ).fetchall()
        assert found == expected, (source, found)
        print("ok", source)
tables.client.close()
with ExitStack() as stack:
    for topic, query, row in all_types.create(tables.node, stack):
        [found] = database.sql(query.format(f'meridian."public.default"."{topic}"')).fetchall()
        assert list(found) == row, (topic, found)
        print("ok", topic)

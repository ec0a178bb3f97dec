"""Writes `worker/pg-catalog/data`: the definitions of PostgreSQL 15's catalogs. Run manually, with a scratch directory."""

import sys
from contextlib import ExitStack
from pathlib import Path

from connectors.database import Postgres

DATA = Path(__file__).parents[4] / "worker/pg-catalog/data"
# Every other view of pg_catalog describes a running PostgreSQL server, so no rows would be a wrong answer.
VIEWS = """pg_available_extensions pg_available_extension_versions pg_cursors pg_indexes pg_matviews pg_policies
    pg_prepared_xacts pg_publication_tables pg_replication_slots pg_roles pg_rules pg_seclabels pg_sequences pg_settings
    pg_stat_all_indexes pg_stat_all_tables pg_stat_user_indexes pg_stat_user_tables pg_statio_all_tables
    pg_statio_user_tables pg_stats pg_tables pg_user pg_user_mappings pg_views"""
OMITTED = "^(_pg_|sql_|collation|character_sets|column_udt_usage|data_type_privileges|element_types|pg_authid)"

COLUMNS = f"""select c.oid, nspname, relname, relkind, attnum, attname, attnotnull, coalesce(nullif(typbasetype, 0), t.oid) type
    from pg_class c join pg_namespace n on n.oid = relnamespace join pg_attribute on attrelid = c.oid and attnum > 0
    join pg_type t on t.oid = atttypid where relname !~ '{OMITTED}' and (relname <> 'pg_cursors' or attname = 'name')
    and (relkind = 'r' or relname in {tuple(VIEWS.split())} or nspname = 'information_schema')"""
SCALARS = "select * from pg_type where typtype in ('b', 'p') and typname !~ '^_'"
ALL_TYPES = f"pg_type where oid in (select unnest(array[oid, typarray]) from ({SCALARS}) s)"
QUERIES = {
    "relations": f"""(select oid, nspname, relname, relkind,
        string_agg(attname || ':' || type || case when attnotnull then '!' else '' end, ' ' order by attnum)
        from ({COLUMNS}) c group by 1, 2, 3, 4 order by 1) to stdout""",
    "pg_type": f"""(select oid, typname, typlen, typcategory, typelem, typarray, typbyval, typalign, typstorage, typcollation,
        typnamespace, typowner, typtype, typispreferred, typisdefined, typdelim, typtypmod,
        typinput::oid, typoutput::oid, typreceive::oid, typsend::oid from {ALL_TYPES} order by 1) to stdout (header)""",
    "pg_proc": f"""(select oid, proname, prorettype, proargtypes, pronargs, pronamespace, proowner, prolang, prokind,
        proisstrict, provolatile, proparallel from pg_proc
        where oid in (select unnest(array[typinput, typoutput, typreceive, typsend]) from {ALL_TYPES})
        order by 1) to stdout (header)""",
    "keywords": "(select catcode, string_agg(word, ' ' order by word) from pg_get_keywords() group by 1 order by 1) to stdout",
}

if __name__ == "__main__":
    with ExitStack() as stack:
        postgres = Postgres(Path(sys.argv[1]), stack, version=15)
        for name, query in QUERIES.items():
            (DATA / f"{name}.tsv").write_text(postgres.admin(f"copy {query}").strip() + "\n")

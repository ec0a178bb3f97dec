-- Each query has the same column names and rows in Meridian and in PostgreSQL. See catalog.py.

-- The constructs with which Metabase lists tables, columns, keys, indexes and privileges.
select n.nspname "schema", c.relname "name", case c.relkind when 'r' then 'TABLE' else null end "type", d.description,
    nullif(s.n_dead_tup, 0)
  from "pg_catalog"."pg_class" c join pg_namespace n on c.relnamespace = n.oid
  left join pg_description d on c.oid = d.objoid and d.objsubid = 0 and d.classoid = 'pg_class'::regclass
  left join pg_stat_user_tables s on n.nspname = s.schemaname and c.relname = s.relname
  where n.nspname !~ '^pg_' and n.nspname <> 'information_schema' and c.relkind in ('r', 'v') order by "type", "schema", "name";
select c.table_name, c.ordinal_position - 1 "position", format('"%s"."%s"', udt_schema, udt_name), pk.column_name is not null,
    col_description(cast(cast(format('%I.%I', cast(c.table_schema as text), c.table_name) as regclass) as oid), c.ordinal_position),
    (column_default is null or lower(column_default) = 'null') and not (column_default like '%nextval(%' or is_identity <> 'NO')
  from information_schema.columns c left join (select t.table_name, k.column_name from information_schema.table_constraints t
    join information_schema.key_column_usage k on t.constraint_name = k.constraint_name where constraint_type = 'PRIMARY KEY') pk
    on c.table_name = pk.table_name and c.column_name = pk.column_name
  where c.table_schema !~ '^information_schema|pg_'
  union all select relname, attnum - 1, format('%s', attname), false, null, false
  from pg_class c join pg_attribute on attrelid = c.oid where relkind = 'm' order by table_name, "position";
select conname, attname from pg_constraint c join pg_attribute a on conrelid = attrelid
  where contype = 'f'::char and attnum = any(c.conkey);
select trim(both '"' from pg_get_indexdef(id, pos, false)) as field from (select indexrelid id, indrelid,
    (information_schema._pg_expandarray(indkey)).n pos from pg_index where pg_get_expr(indpred, indrelid) is null) i
  where pos = 1 and indrelid = 'orders'::regclass;
with privileges as (select null as role, t.*,
    has_any_column_privilege(current_user, '"' || replace(schemaname, '"', '""') || '"."' || name || '"', 'select') as select,
    has_table_privilege(current_user, format('%I.%I', schemaname, name), 'delete') as delete
  from (select schemaname, tablename as name from pg_tables union select schemaname, viewname from pg_views
    union select schemaname, matviewname from pg_matviews) t
  where schemaname !~ '^(pg|information)_' and has_schema_privilege(current_user, schemaname, 'usage'))
  select p.* from privileges p order by 2, 3;
select typname from pg_type t where t.oid in (select distinct enumtypid from pg_enum e);

-- Those of DBeaver's navigator.
select current_schema(), session_user, current_database(), current_schemas(true), current_schema, current_catalog;
select datname, pg_encoding_to_char(encoding), datistemplate, pg_get_userbyid(datdba) from pg_database where datname = 'acme';
select db.oid, db.*, n.*, t.*, a.*, r.*, s.* from pg_database db, pg_namespace n, pg_type t, pg_attribute a, pg_roles r,
  pg_settings s where 1 <> 1 limit 1;
select relname, relkind, relpersistence, relhasindex, relacl, reltuples, pg_get_expr(relpartbound, c.oid), pg_get_partkeydef(c.oid)
  from pg_class c where relnamespace = 'shop'::regnamespace and relkind not in ('i', 'I', 'c');
select attname, atttypid::regtype, format_type(atttypid, atttypmod), attlen, attnum, attbyval, attalign, attstorage, attcollation,
    attnotnull, attidentity, attacl, pg_get_expr(ad.adbin, ad.adrelid, true), dep.objid
  from pg_attribute a inner join pg_class c on (a.attrelid = c.oid)
  left outer join pg_attrdef ad on (a.attrelid = ad.adrelid and a.attnum = ad.adnum)
  left outer join pg_depend dep on dep.refobjid = a.attrelid and dep.deptype = 'i' and dep.refobjsubid = a.attnum
  where not attisdropped and attnum > 0 and relname = 'orders' order by attnum;
select t.oid, t.typname, t.typinput, e.typcategory, format_type(nullif(t.typbasetype, 0), t.typtypmod) from pg_type t
  left join pg_type e on e.oid = t.typelem where t.oid in (16, 20, 1009, 1184) order by 1;
select c.oid, c.*, case when contype = 'c' then "substring"(pg_get_constraintdef(c.oid), 7) else null end as source
  from pg_constraint c where conrelid = 'orders'::regclass order by c.oid;
select i.*, i.indkey as keys, pg_relation_size(indexrelid), pg_stat_get_numscans(indexrelid) from pg_index i
  where indrelid = 'orders'::regclass;
select has_column_privilege('orders', 'id', 'select'), has_column_privilege('app', 'orders', 99::int2, 'select'), 'trigger'::regtype;

-- information_schema.
select table_catalog, table_schema, table_name, table_type from information_schema.tables
  where table_schema not in ('pg_catalog', 'information_schema') order by 2, 3;
select column_name, ordinal_position, is_nullable, data_type, character_maximum_length, character_octet_length, numeric_precision,
    numeric_precision_radix, numeric_scale, datetime_precision, udt_name, is_generated
  from information_schema.columns where table_name = 'items' order by 2;
select * from information_schema.table_privileges where grantee = 'app' order by table_name;
select * from information_schema.column_privileges where table_name = 'items' order by column_name;
select * from information_schema.schemata where schema_name not like '%/_%' escape '/' order by 2;

-- Joins, subqueries, groups and nulls.
select relname, (select count(*) from pg_attribute where attrelid = c.oid and attnum > 0),
    array(select attname from pg_attribute where attrelid = c.oid and atttypid = 25 order by attnum desc limit 2 offset 1),
    exists (select 1 from pg_namespace n where exists (select 1 where n.oid = c.relnamespace and nspname = 'shop')), oid::regclass
  from pg_class c where pg_get_userbyid(relowner) = 'acme' and relname ~* '^(order|item)' order by 1;
select v.*, typname from pg_type t right join (values (16), (1), (null), (20)) v(id) on id = t.oid and typlen = 1
  order by id desc nulls last;
select * from (values (16::oid, 1), (7, 2)) v(oid, n) left join (select oid, typname, 5 five from pg_type) t using (oid) order by n;
select id, t.typname, e.typname from (values (1009), (25)) v(id) left join (pg_type t join pg_type e on e.oid = t.typelem)
  on t.oid = id where e.oid is null or id > 100 order by 1;
select proname, u.*, l.* from pg_proc, unnest(proargtypes) with ordinality u(id, n), lateral (select id::regtype, proargtypes[0]) l
  where proname = 'array_in' order by n;
select data_type, count(*), count(distinct table_name), sum(ordinal_position) filter (where table_schema = 'shop'),
    string_agg(distinct column_name, ',' order by column_name), bool_or(ordinal_position > 9), rank() over (order by count(*))
  from information_schema.columns where table_schema in ('shop', 'default') group by 1 having min(ordinal_position) > 1 order by 1;
select count(*), max(enumlabel), array_agg(oid) from pg_enum;
select distinct on (typlen) typlen, typname from pg_type where oid between 16 and 26 order by typlen, typname desc;
select oid, oid in (16, null), oid not in (select nullif(17, t.oid)), oid <> all('{}'), oid = any(null), oid > all(array[16, null]),
    oid = 16 and null, oid = 16 or null, nullif(oid, 16) is distinct from 17 from pg_type t where oid < 19 order by 1;
(select typlen from pg_type where oid < 27 except select 2) intersect select generate_series(-1, 4) order by 1;
with recursive chain(id, depth) as (select '_name'::regtype::oid, 0
    union all select typelem, depth + 1 from pg_type, chain where oid = id and typelem <> 0) select * from chain order by 2;
select unnest(array['a', 'b c']), generate_subscripts(array[7, 8, 9], 1), to_regtype('hstore'), to_regtype('numeric(3,1)[]');
select substring(typname from 0 for 3), substring(typname from 'm(.)'), left(typname, -2), split_part(typname, 't', -1),
    regexp_replace(typname, '(t)(.)', '\2$\1', 'g'), concat_ws('-', typbyval, null, typinput), quote_literal('a''\'),
    array_remove(string_to_array(typname, 'm') || 'x'::text, 'ti'), pg_size_pretty(123456789::bigint), -7 / 2, typlen & 12
  from pg_type where oid = 1184;

-- DataFusion runs these: they read a topic, or call one of its functions.
select id, column_name from orders join information_schema.columns on id = ordinal_position where table_name = 'items' order by 1;
select reverse(relname), format_type(atttypid, atttypmod) from pg_class c join pg_attribute on attrelid = c.oid
  where pg_table_is_visible(c.oid) and attname = 'amount' order by 1;

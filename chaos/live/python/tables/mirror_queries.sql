create type state as enum ('new', 'paid', 'done');
create type pair as (a int, b numeric);
create domain quantity int;
create domain amount numeric(10, 2);
create domain flag bool;
create domain moment timestamptz;
create domain label text;
create domain blob bytea;
create extension citext;
create domain address citext;

create table o as select g id,
    (array[9.5, 100, 20.25, 9.50, -3])[g % 5 + 1] n, g::quantity q, (g * 9.5)::amount a, (g % 2 = 0)::flag f,
    (timestamptz '2024-01-28' + g * interval '31 hours')::moment z, ('l' || g)::label l, int4send(g)::blob b,
    (array['1 day', '24 hours', '5 hours', '-1 year -2 mons +3 days -00:00:06.5', '10 days'])[g % 5 + 1]::interval iv,
    time '08:00' + g * interval '30 min' t, md5((g % 7)::text)::uuid u, (array['ab', 'abc', 'B'])[g % 3 + 1]::char(5) ch,
    (enum_range(null::state))[g % 3 + 1] s, (g * 95.5)::money m, ('10.0.0.' || g)::inet ip,
    (array['Ab', 'aB'])[g % 2 + 1]::citext ci, 'A@b'::address mail, jsonb_build_object('k', g, 'o', '{"s": "x"}'::jsonb) j,
    row(g, 1.0)::pair p, g::bit(4) bits, int4range(g, 20) r,
    array[g, 9.50] ns, array[md5(g::text)::uuid] us, array['ab'::char(3)] chs, array['paid'::state] ss,
    -- In textColumns.
    g * 3 text_int, date '2024-01-28' + g * 9 text_date, timestamp '2024-01-28' + g * interval '7 hours' text_time,
    int4send(g) text_bytes, array[g] text_list, g / 4.0::float8 text_float,
    -- Values that SQL cannot compute with.
    (array['NaN', '1e-40', '1e60', '5'])[least(g, 4)]::numeric odd,
    (array['infinity', '0044-03-15 BC', '2024-01-01'])[least(g, 3)]::date text_end
from generate_series(1, 12) g;
alter table o add primary key (id);
insert into o values (13);

-- b and e have extreme values; v has the text of intervals, which no topic can store.
create table t (id int, g int, i int, b bigint, n numeric(12, 3), f float8, e float8, r real, s text, o bool,
    d date, m timestamp, z timestamptz, v text, y bytea, a int[]);
insert into t values
(1, 1, 7, 9007199254740993, 1.005, 2.5, 'NaN', 0.5, 'Hello wORLD', true,
    '2024-02-29', '2024-01-31 12:30:45.5', '2024-03-31 01:30+00', '1 day', 'abc', '{1,2,2}'),
(2, 1, -3, -5, -2.5, -1.5, 'Infinity', 1.25, '', false,
    '1969-12-31', '1969-12-31 23:59:59.999999', '2023-10-29 00:30+00', '24 hours', '', '{}'),
(3, 2, 0, 0, 0, 0, '-0', 0, ' a,b,,c ', null,
    '2021-01-03', '2023-10-29 02:30', '2021-01-03 00:00+00', '1 month', '\xff00', '{1,NULL}'),
(4, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null),
(5, 2, 2, 9223372036854775807, 999999.999, 0.5, 0, -2.5, 'Straße é😀', true,
    '2000-12-31', '2024-03-31 02:30', '2024-04-15 08:00:00.25+00', '-1 mon 3 days 04:05:06.5', 'a', '{7}'),
(6, 3, 2, 9223372036854775806, 0.1, '-0', '-Infinity', 3.5, '12', false,
    '1600-03-01', '2400-02-29 00:00', '1999-12-31 23:59:59+00', '36 hours', '\x01', '{3,-3,2}'),
(7, null, 1, 1, 2.5, 1000.125, 1e100, 16, E'a%_\nB', true,
    '2024-12-30', '2024-02-29 00:00', '2024-02-29 00:00+00', '1 year 2 months', 'abc', '{NULL}'),
(8, 1, null, 3, 2, 2, 0.1, null, 'a', false,
    '2024-02-29', '2001-01-01 00:02:30', '2001-01-01 00:00+00', '0', null, '{1,2,2}');
create table u (k int, w int);
insert into u values (1, 1), (2, 1), (2, 1), (2, 2), (null, 2), (7, null), (null, null), (9, 5);

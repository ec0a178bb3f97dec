//! Queries of a catalog with thousands of topics.

use super::*;
use postgres_wire::Binding;
use sqlparser::ast::Query;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::parser::Parser;

fn parse(text: &str) -> Box<Query> {
    Parser::new(&PostgreSqlDialect {}).try_with_sql(text).unwrap().parse_query().unwrap()
}

/// The rows as JSON, and the number of topics whose columns were fetched.
fn run(text: &str) -> (String, usize) {
    let session = Session { tenant: "acme".into(), schema: "shop".into(), role: "app".into(), ..Session::default() };
    let query = parse(text);
    let mut catalog = Catalog::new(session);
    let mut fetched = 0;
    loop {
        match execute(&query, &catalog, &Binding::default(), &[]).unwrap() {
            Outcome::Rows(rows) => {
                return (rows.into_iter().map(Value::Array).collect::<Value>().json().to_string(), fetched);
            }
            Outcome::NeedsTables => {
                catalog
                    .set_tables((0..2000).map(|number| ["acme".into(), "shop".into(), format!("t{number}")]).collect());
            }
            Outcome::NeedsColumns(tables) => {
                fetched += tables.len();
                let column = Column { name: "id".into(), kind: Type::INT8, digits: None, is_nullable: true };
                tables.iter().for_each(|table| catalog.set_columns(table, vec![column.clone()]));
            }
        }
    }
}

#[test]
fn columns_are_fetched_only_for_the_tables_that_a_query_selects() {
    for text in [
        "select column_name from information_schema.columns where table_name like 't7'",
        "select column_name from information_schema.columns where table_name operator(pg_catalog.~~) 't7'",
        "select column_name from information_schema.columns where table_name ~~* 'T7' and table_name !~~ 'T%'",
        "select attname from pg_attribute where attrelid = 'shop.t7'::regclass",
        "select attname from pg_type t, pg_attribute, pg_class c where t.oid = atttypid and c.oid = attrelid and relname ~ 't7$'",
        "select attname from pg_class c left join pg_attribute on c.oid = attrelid and attnum > 0 where relname in ('t7')",
        "select (select attname from pg_attribute where attrelid = c.oid) from pg_class c where relname = 't7'",
    ] {
        assert_eq!(run(text), (r#"[["id"]]"#.to_owned(), 1), "{text}");
    }
    assert_eq!(run("select count(*) from pg_attribute join pg_index on attnum = any(indkey)"), ("[[0]]".to_owned(), 0));
}

#[test]
fn only_queries_of_the_catalogs_are_described() {
    for text in
        ["select 1", "select current_user from orders", "select 1 from pg_class, orders", "select 1 from shop.pg_user"]
    {
        assert!(describe(&parse(text), &[]).is_none(), "{text}");
    }
    let query = parse("select $1, oid from pg_class where relname = any($2) limit $3");
    assert_eq!(describe(&query, &[]).unwrap().unwrap().parameters, [Type::TEXT, Type::NAMES, Type::INT8]);
    let misspelled = describe(&parse("select indkeys from pg_index"), &[]).unwrap();
    assert_eq!(misspelled.unwrap_err().sql_state, sql_state::UNDEFINED_COLUMN);
}

#[test]
fn arrays_survive_a_round_trip_and_malformed_ones_are_rejected() {
    let texts = [Some("a"), None, Some("null"), Some(""), Some(" é,\"{\\")];
    let owned = texts.map(|text| text.map(str::to_owned));
    assert_eq!(array::from_text(&array::to_text(owned.clone())).unwrap(), owned);
    let binary = array::to_binary(Type::TEXT.0, &owned.map(|text| text.map(String::into_bytes)));
    assert_eq!(array::from_binary(&binary).unwrap(), texts.map(|text| text.map(str::as_bytes)));
    (0..binary.len()).for_each(|end| assert_eq!(array::from_binary(&binary[..end]), None));
    for text in ["a", "{a,}", "{,}", "{{1},{2}}", "{\"a}", "{\"a\"b}"] {
        assert_eq!(array::from_text(text), None, "{text}");
    }
}

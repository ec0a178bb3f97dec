//! Plans and executes one statement. DataFusion gets only the tables that it names, no object store and no disk.

use crate::sql::dialect::Dialect;
use crate::sql::error::{external, failed, for_client, read_only};
use crate::sql::output::Output;
use crate::sql::parameters::{Parameters, with_scalars};
use crate::sql::request::Request;
use crate::sql::scan::TopicProvider;
use crate::sql::source::Source;
use crate::sql::system::{self, Evaluation, System};
use crate::sql::topic::Topic;
use crate::sql::{functions, semantics, types, warnings};
use crate::tables::Mode;
use base::{NamespaceName, TopicName};
use datafusion::arrow::array::{ArrayRef, RecordBatch, StringArray};
use datafusion::arrow::datatypes::{FieldRef, Schema};
use datafusion::catalog::{MemoryCatalogProvider, MemorySchemaProvider, TableProvider};
use datafusion::common::ResolvedTableReference;
use datafusion::error::Result;
use datafusion::execution::disk_manager::{DiskManagerBuilder, DiskManagerMode};
use datafusion::execution::object_store::ObjectStoreUrl;
use datafusion::execution::runtime_env::RuntimeEnvBuilder;
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_plan::execute_stream;
use datafusion::prelude::{SQLOptions, SessionConfig, SessionContext};
use datafusion::sql::parser;
use datafusion::sql::resolve::resolve_table_references;
use datafusion::sql::sqlparser::ast::Statement;
use futures_util::TryStreamExt;
use postgres_wire::{Error, sql_state};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

const ATTEMPTS_MAX: usize = 5;

/// Returns the body of the response.
pub async fn run(request: &Request, role: &str, source: Source) -> Result<Vec<u8>, Error> {
    let started = client::clock::now();
    let namespace = request.namespace()?;
    let source = Arc::new(source);
    let system = System::new(request, &namespace, role, &source);
    let declined = match Box::pin(system.evaluate(request)).await.map_err(|error| for_client(&error))? {
        Evaluation::Done(output) => return Ok(output.finish(started.elapsed())),
        Evaluation::Declined(reason) => reason,
    };
    let dialect = Dialect { namespace: &namespace, session: &system.session, is_postgres: request.postgres.is_some() };
    for _ in 0..ATTEMPTS_MAX {
        let outcome = Box::pin(attempt(request, &dialect, &system, &source)).await;
        if !source.is_stale.swap(false, Ordering::SeqCst) {
            return outcome
                .map(|output| output.finish(started.elapsed()))
                .map_err(|error| system::clearer(for_client(&error), declined));
        }
    }
    Err(Error::unavailable(
        "a topic's log was trimmed during each attempt of the query; give it a retention of a few minutes",
    ))
}

async fn attempt<'a>(
    request: &'a Request,
    dialect: &Dialect<'_>,
    system: &Arc<System>,
    source: &Arc<Source>,
) -> Result<Output<'a>> {
    let mut statement = dialect.translate(&request.query)?;
    let mut parameters = Parameters::new(request, &mut statement)?;
    let budget = semantics::Budget::for_request(request.bytes);
    let context = new_context(dialect.namespace, budget)?;
    let topics = Box::pin(add_tables(&context, &statement, dialect, system, source)).await?;
    let mut state = context.state();
    parameters.bind(&mut statement)?;
    if parameters.type_oids().is_none() {
        let (scalars, arrays) = with_scalars(&statement)?;
        parameters.infer(semantics::plan(&state, &scalars, budget).await.ok().as_ref(), &arrays);
        parameters.bind(&mut statement)?;
    }
    let plan = match semantics::plan(&state, &statement, budget).await? {
        LogicalPlan::DescribeTable(table) => context.read_batch(description(&table.schema)?)?.into_unoptimized_plan(),
        plan => plan,
    };
    // A query can still write, as in SELECT INTO.
    let allowed = SQLOptions::new().with_allow_ddl(false).with_allow_dml(false).with_allow_statements(false);
    allowed.verify_plan(&plan).map_err(|_| read_only())?;
    // Coercion decides the types of the result. Optimization would also evaluate the nulls that stand in for parameters.
    let plan = if request.only_describes() {
        state.analyzer().execute_and_check(plan, state.config_options(), |_, _| ())?
    } else {
        semantics::optimize(&mut state, &plan)?
    };
    let mut output = Output::new(request, plan.schema().as_arrow(), &parameters.type_oids().unwrap_or_default())?;
    if !request.only_describes() {
        let mut batches =
            execute_stream(state.query_planner().create_physical_plan(&plan, &state).await?, state.task_ctx())?;
        while !output.is_truncated
            && let Some(batch) = batches.try_next().await?
        {
            output.push(&batch)?;
        }
    }
    for topic in topics {
        if topic.mode() == Mode::Mirror
            && !request.only_describes()
            && let Some(text) = source.directory.mirror_warning(&topic.name).await.map_err(external)?
        {
            warnings::add(format!("{}: {text}", topic.name));
        }
        let may_have_gap = topic.may_have_gap().await?;
        source.is_stale.fetch_or(may_have_gap, Ordering::SeqCst);
    }
    Ok(output)
}

fn wrapped(statement: &Statement) -> parser::Statement {
    parser::Statement::Statement(Box::new(statement.clone()))
}

fn new_context(namespace: &NamespaceName, budget: semantics::Budget) -> Result<SessionContext> {
    let mut config =
        SessionConfig::new().with_default_catalog_and_schema(namespace.tenant().as_str(), namespace.local());
    let options = config.options_mut();
    options.execution.time_zone = Some(types::UTC.to_owned());
    options.sql_parser.map_string_types_to_utf8view = false;
    options.explain.physical_plan_only = true;
    semantics::configure(options);
    let no_disk = DiskManagerBuilder::default().with_mode(DiskManagerMode::Disabled);
    let runtime = RuntimeEnvBuilder::new().with_disk_manager_builder(no_disk).build_arc()?;
    runtime.deregister_object_store(ObjectStoreUrl::local_filesystem().as_ref())?;
    let mut context = SessionContext::new_with_config_rt(config, runtime);
    functions::all().for_each(|function| context.register_udf(function));
    semantics::install(&mut context, budget)?;
    Ok(context)
}

async fn add_tables(
    context: &SessionContext,
    statement: &Statement,
    dialect: &Dialect<'_>,
    system: &Arc<System>,
    source: &Arc<Source>,
) -> Result<Vec<Arc<Topic>>> {
    let namespace = dialect.namespace;
    let mut references = resolve_table_references(&wrapped(statement), true)?.0;
    references.retain(|name| name.schema().is_some() || context.table_function(name.table()).is_err());
    let names: BTreeMap<_, _> = references
        .into_iter()
        .map(|name| (name.clone().resolve(namespace.tenant().as_str(), namespace.local()), name))
        .collect();
    system.functions().into_iter().for_each(|function| context.register_udf(function));
    let mut topics = Vec::new();
    for (name, as_written) in names {
        match system.relation(&as_written).await? {
            Some(relation) => register(context, name, system.provider(relation))?,
            None => topics.push((Topic::authorize(source, topic_name(&name)?).await?, name)),
        }
    }
    source.directory.admit(topics.first().map(|(authorized, _)| &authorized.name)).await.map_err(external)?;
    let mut opened = Vec::new();
    for (authorized, name) in topics {
        let topic = Arc::new(Topic::open(source, authorized).await?);
        opened.push(Arc::clone(&topic));
        register(context, name, Arc::new(TopicProvider::open(topic).await?))?;
    }
    Ok(opened)
}

fn topic_name(ResolvedTableReference { catalog, schema, table }: &ResolvedTableReference) -> Result<TopicName> {
    let full = if table.starts_with("persistent://") {
        table.to_string()
    } else {
        format!("persistent://{catalog}/{schema}/{table}")
    };
    TopicName::parse(&full).map_err(|error| {
        failed(
            sql_state::UNDEFINED_TABLE,
            format!("\"{table}\" is not a topic ({error}); queries read only topics, named as tenant.namespace.topic"),
        )
    })
}

fn register(context: &SessionContext, name: ResolvedTableReference, table: Arc<dyn TableProvider>) -> Result<()> {
    let catalog = context.catalog(&name.catalog).unwrap_or_else(|| Arc::new(MemoryCatalogProvider::new()));
    let schema = catalog.schema(&name.schema).unwrap_or_else(|| Arc::new(MemorySchemaProvider::new()));
    schema.register_table(name.table.to_string(), table)?;
    catalog.register_schema(&name.schema, schema)?;
    context.register_catalog(&*name.catalog, catalog);
    Ok(())
}

fn description(schema: &Schema) -> Result<RecordBatch> {
    let column = |text: fn(&FieldRef) -> String| {
        Arc::new(StringArray::from_iter_values(schema.fields().iter().map(text))) as ArrayRef
    };
    let names = column(|field| field.name().clone());
    let types = column(|field| types::describe(field.data_type()));
    Ok(RecordBatch::try_from_iter([("column_name", names), ("data_type", types)])?)
}

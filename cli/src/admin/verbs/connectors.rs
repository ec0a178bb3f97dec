//! Verbs for sources and sinks. As for functions, a path is relative to the connector that the flags name.

use super::Action::{Connector, Unsupported, Worker};
use super::WorkerAction::{Builtins, Call, Deploy, List, Mirror, ResetPositions, Send, SetPositions};
use super::flags::{ON, YES};
use super::{Permission, Verb};
use crate::admin::field::{Field, key, local, path, query};
use client::admin::functions::Component::{self, Sink, Source};
use client::admin::value::GUARANTEES;
use client::admin::value::Kind::{self, Bool, Bytes, Choice, File, Fraction, Json, Millis, Number, Seconds, Text};

const TENANT: Field = key("--tenant", "tenant", Text, "The connector's tenant; public by default");
const NAMESPACE: Field = key("--namespace", "namespace", Text, "The connector's namespace; `default` by default");
const NAMING: [Field; 4] = [
    TENANT,
    NAMESPACE,
    key("--name", "name", Text, "The connector's name"),
    key("--fqfn", "fqfn", Text, "TENANT/NAMESPACE/NAME, instead of --tenant, --namespace and --name"),
];
const TYPE: Field = path("--type -t", "type", Text, "List the settings of this type").optional();

/// The help of pulsar-admin's options that only Java connectors use.
const FOR_JAVA: &str = "For Java connectors; the worker refuses it or warns";

const SHARED: &[Field] = &[
    key("--archive -a", "archive", Text, "The type as builtin://NAME"),
    key("--secrets", "secrets", Json, "Settings that are read from the worker's secrets"),
    key("--dead-letter-topic", "deadLetterTopic", Text, "The topic for rejected records; NAME-DLQ by default"),
    key("--processing-guarantees --processingGuarantees", "processingGuarantees", Choice(GUARANTEES), "The guarantee"),
    key("--parallelism", "parallelism", Number, "The number of instances"),
    key("--cpu", "resources.cpu", Fraction, "Cores per instance"),
    key("--ram", "resources.ram", Bytes, "Memory per instance"),
    key("--disk", "resources.disk", Bytes, "Disk space per instance"),
    query("--dry-run", "dryRun", ON, "Only validate the settings and test the connection"),
    query("--skip-connection-test", "skipConnectionTest", ON, "Deploy it even if the other system is down"),
    key("--classname --className", "className", Text, FOR_JAVA),
    key("--custom-runtime-options", "customRuntimeOptions", Text, FOR_JAVA),
    key("--runtime-flags", "runtimeFlags", Text, FOR_JAVA),
    key("--log-topic", "logTopic", Text, FOR_JAVA),
];

const OF_SOURCE: &[Field] = &[
    local("--source-config-file --sourceConfigFile", "config", File, "Settings in YAML or JSON; flags override them"),
    key("--source-type -t", "sourceType", Text, "A type that `available-sources` lists"),
    key("--source-config --sourceConfigString", "configs", Json, "The settings of that type"),
    key("--destination-topic-name --destinationTopicName -o", "topicName", Text, "The topic; NAME by default"),
    key("--producer-config", "producerConfig", Json, "Producer settings"),
    key("--batch-builder", "batchBuilder", Choice("DEFAULT KEY_BASED"), "How messages are batched"),
    key("--schema-type -st", "schemaType", Text, FOR_JAVA),
    key("--deserialization-classname --deserializationClassName", "serdeClassName", Text, FOR_JAVA),
    key("--batch-source-config", "batchSourceConfig", Json, FOR_JAVA),
];

const OF_MIRROR: &[Field] = &[
    local("--source-config-file", "config", File, "Settings in YAML or JSON; flags override them"),
    key("--source-config", "configs", Json, "The settings of the source postgres: the database and its tables"),
    key("--secrets", "secrets", Json, "Settings that are read from the worker's secrets"),
    key("--text-columns", "mirror.textColumns", Kind::List, "Columns to store as strings; a change reloads the tables"),
    key("--commit-interval", "mirror.commitIntervalMs", Millis, "How often changes are committed"),
    key("--snapshot-retention", "mirror.snapshotRetentionSeconds", Seconds, "How long old snapshots are kept"),
    key("--allow-unencrypted", "mirror.allowUnencrypted", ON, "Even if the tenant is encrypted; for super users"),
    query("--reload", "reload", ON, "Empty all tables of the mirror, and read them again"),
    query("--dry-run", "dryRun", ON, "Only validate the settings and test the connection"),
];

const OF_SINK: &[Field] = &[
    local("--sink-config-file --sinkConfigFile", "config", File, "Settings in YAML or JSON; flags override them"),
    key("--sink-type -t", "sinkType", Text, "A type that `available-sinks` lists"),
    key("--sink-config --sinkConfigString", "configs", Json, "The settings of that type"),
    key("--inputs -i", "inputs", Kind::List, "Input topics"),
    key("--topics-pattern --topicsPattern", "topicsPattern", Text, "A regular expression for input topics"),
    key("--input-specs", "inputSpecs", Json, "Consumer settings by input topic"),
    key("--subs-name --subsName", "sourceSubscriptionName", Text, "The subscription; TENANT/NAMESPACE/NAME by default"),
    key("--subs-position", "sourceSubscriptionPosition", Choice("Latest Earliest"), "Where a new subscription starts"),
    key("--cleanup-subscription", "cleanupSubscription", ON, "Delete the subscription with the sink, or =false"),
    key("--retain-ordering --retainOrdering", "retainOrdering", ON, "Partitions are always written in order"),
    key("--retain-key-ordering", "retainKeyOrdering", ON, "Keys are always written in order"),
    key("--auto-ack", "autoAck", Bool, FOR_JAVA),
    key("--timeout-ms", "timeoutMs", Number, FOR_JAVA),
    key("--max-redeliver-count", "maxMessageRetries", Number, FOR_JAVA),
    key("--negative-ack-redelivery-delay-ms", "negativeAckRedeliveryDelayMs", Number, FOR_JAVA),
    key("--custom-serde-inputs --customSerdeInputs", "topicToSerdeClassName", Json, FOR_JAVA),
    key("--custom-schema-inputs", "topicToSchemaType", Json, FOR_JAVA),
    key("--transform-function", "transformFunction", Text, FOR_JAVA),
    key("--transform-function-classname", "transformFunctionClassName", Text, FOR_JAVA),
    key("--transform-function-config", "transformFunctionConfig", Text, FOR_JAVA),
];

fn named(more: &[Field]) -> Vec<Field> {
    [&NAMING[..], more].concat()
}

/// `example` is that of `create`.
fn shared(kind: Component, settings: &[Field], example: &'static str) -> Vec<Verb> {
    let create = named(&[settings, SHARED].concat());
    let auth = local("--update-auth-data", "auth", ON, "Ignored: workers renew a connector's token themselves");
    let update = [&create[..], &[auth]].concat();
    let one = named(&[path("--instance-id", "instance", Number, "Only this instance, counted from 0").optional()]);
    let call = Connector(kind, Call);
    let mut verbs = verbs! {
        "create" POST "/" create Sources "Test the connection, and deploy a connector" => Connector(kind, Deploy);
        "update" PUT "/" update Sources "Change a connector's settings; omitted ones are unchanged"
            "--name orders --ram 512M" => Connector(kind, Deploy);
        "delete" DELETE "/" NAMING Sources "Delete a connector and its positions" "--name orders" => call;
        "get" GET "/" NAMING Sources "A connector's settings, without secrets" "--name orders" -> "The settings" => call;
        "list" GET "/" [TENANT, NAMESPACE] Sources "Those of a namespace" "--tenant acme --namespace orders"
            -> "Their names" => Connector(kind, List);
        "status|getstatus" GET "/{instance}/status|/status" one Sources "Whether a connector runs, its lag and its errors"
            "--name orders" -> "The status of each instance" => call;
        "start" POST "/{instance}/start|/start" one Sources "Start stopped instances" "--name orders" => call;
        "stop" POST "/{instance}/stop|/stop" one Sources "Stop instances; they keep their positions" "--name orders" => call;
        "restart" POST "/{instance}/restart|/restart" one Sources "Restart instances" "--name orders" => call;
        "localrun" GET "/" [] Sources "Run a connector on this machine"
            => Unsupported("use `create --dry-run` to test a connector, or deploy it on `meridian server --worker`");
    };
    verbs[0].example = example;
    verbs
}

pub(super) fn sources() -> Vec<Verb> {
    let set = named(&[local("--positions", "positions", Json, "Texts by key; null removes one").required()]);
    let reset = named(&[YES]);
    let mirror = named(OF_MIRROR);
    let own = verbs! {
        "mirror" PUT "/" mirror Admin "Mirror PostgreSQL tables in Iceberg tables, or change such a mirror"
            "--name shop --source-config-file shop.yaml" => Connector(Source, Mirror);
        "get-positions" GET "/positions" NAMING Sources "How far a source has read" "--name orders"
            -> "Its positions by key" => Connector(Source, Call);
        "set-positions" PUT "/positions" set Sources "Change positions of a stopped source"
            r#"--name orders --positions '{"key":null}'"# => Connector(Source, SetPositions);
        "reset-positions" DELETE "/positions" reset Sources "Make a stopped source start from the beginning"
            "--name orders" => Connector(Source, ResetPositions);
        "available-sources" GET "/admin/v3/sources/builtinsources/{type}/configdefinition|/admin/v3/sources/builtinsources"
            [TYPE] Role "The types of sources, or the settings of one" -> "One per line" => Worker(Builtins);
        "reload" POST "/admin/v3/sources/reloadBuiltInSources" [] Super "No effect: the types are built in" => Worker(Send);
    };
    let example = "--name orders --source-type postgres --source-config-file orders.yaml";
    shared(Source, OF_SOURCE, example).into_iter().chain(own).collect()
}

pub(super) fn sinks() -> Vec<Verb> {
    let own = verbs! {
        "available-sinks" GET "/admin/v3/sinks/builtinsinks/{type}/configdefinition|/admin/v3/sinks/builtinsinks"
            [TYPE] Role "The types of sinks, or the settings of one" -> "One per line" => Worker(Builtins);
        "reload" POST "/admin/v3/sinks/reloadBuiltInSinks" [] Super "No effect: the types are built in" => Worker(Send);
    };
    let example = "--name orders --sink-type postgres --inputs new --sink-config-file orders.yaml";
    shared(Sink, OF_SINK, example)
        .into_iter()
        .map(|verb| Verb { permission: Permission::Sinks, ..verb })
        .chain(own)
        .collect()
}

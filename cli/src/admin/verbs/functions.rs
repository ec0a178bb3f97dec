//! Verbs for functions, packages and workers.
//!
//! The path of a verb for one function is relative to that function, whose name can come from several flags or from a file.

use super::Action::{Unsupported, Worker};
use super::Verb;
use super::WorkerAction::{Call, Deploy, Download, DownloadPackage, List, Logs, PutState, QueryState, Send};
use super::WorkerAction::{Trigger, UploadPackage};
use super::flags::ON;
use crate::admin::field::{Field, key, local, path};
use client::admin::value::GUARANTEES;
use client::admin::value::Kind::{self, Bool, Bytes, Choice, File, Fraction, Json, Number, Pair, Text};

const TENANT: Field = key("--tenant", "tenant", Text, "The function's tenant; public by default");
const NAMESPACE: Field = key("--namespace", "namespace", Text, "The function's namespace; `default` by default");
const NAMING: [Field; 4] = [
    TENANT,
    NAMESPACE,
    key("--name", "name", Text, "The function's name"),
    key("--fqfn", "fqfn", Text, "TENANT/NAMESPACE/NAME, instead of --tenant, --namespace and --name"),
];

const SETTINGS: &[Field] = &[
    local("--function-config-file --functionConfigFile", "config", File, "Settings in YAML; flags override them"),
    key("--wasm", "wasm", File, "A WebAssembly module or component, or a package URL"),
    key("--py", "py", File, "Python code, or a package URL"),
    key("--jar", "jar", File, "A Java archive, or a package URL"),
    key("--go", "go", File, "Refused by the worker: compile Go code to WebAssembly instead"),
    key("--function-type -t", "functionType", Text, "A built-in function"),
    key("--classname --className", "className", Text, "The class or module to run"),
    key("--inputs -i", "inputs", Kind::List, "Input topics"),
    key("--topics-pattern --topicsPattern", "topicsPattern", Text, "A regular expression for input topics"),
    key("--input-specs", "inputSpecs", Json, "Consumer settings by input topic"),
    key("--custom-serde-inputs --customSerdeInputs", "customSerdeInputs", Json, "SerDe classes by input topic"),
    key("--custom-schema-inputs", "customSchemaInputs", Json, "Schemas by input topic"),
    key("--input-type-class-name", "inputTypeClassName", Text, "The class of input values"),
    key("--output -o", "output", Text, "The output topic"),
    key("--schema-type -st", "outputSchemaType", Text, "The schema type or class of the output"),
    key("--custom-schema-outputs", "customSchemaOutputs", Json, "Schemas by output topic"),
    key("--output-serde-classname --outputSerdeClassName", "outputSerdeClassName", Text, "The output's SerDe class"),
    key("--output-type-class-name", "outputTypeClassName", Text, "The class of output values"),
    key("--producer-config", "producerConfig", Json, "Producer settings"),
    key("--batch-builder", "batchBuilder", Choice("DEFAULT KEY_BASED"), "How outputs are batched"),
    key("--forward-source-message-property", "forwardSourceMessageProperty", Bool, "Copy properties to the output"),
    key("--forward-source-schema", "forwardSourceSchema", Bool, "Give each output the schema of its input"),
    key("--log-topic --logTopic", "logTopic", Text, "The topic for log lines"),
    key("--processing-guarantees --processingGuarantees", "processingGuarantees", Choice(GUARANTEES), "The guarantee"),
    key("--retain-ordering --retainOrdering", "retainOrdering", ON, "Process each partition in order"),
    key("--retain-key-ordering", "retainKeyOrdering", ON, "Process each key in order"),
    key("--auto-ack --autoAck", "autoAck", Bool, "Acknowledge a message once it is processed"),
    key("--timeout-ms --timeoutMs", "timeoutMs", Number, "Milliseconds that a message may take"),
    key("--max-message-retries", "maxMessageRetries", Number, "Retries of a failed message"),
    key("--dead-letter-topic", "deadLetterTopic", Text, "The topic for messages that fail every retry"),
    key("--subs-name", "subName", Text, "The subscription; TENANT/NAMESPACE/NAME by default"),
    key("--subs-position", "subscriptionPosition", Choice("Latest Earliest"), "Where a new subscription starts"),
    key("--skip-to-latest", "skipToLatest", Bool, "Skip the backlog when an instance starts"),
    key("--cleanup-subscription", "cleanupSubscription", ON, "Delete the subscription with the function, or =false"),
    key("--user-config --userConfig", "userConfig", Json, "Values that the function can read"),
    key("--secrets", "secrets", Json, "Secrets that the function can read"),
    key("--parallelism", "parallelism", Number, "The number of instances"),
    key("--cpu", "resources.cpu", Fraction, "Cores per instance"),
    key("--ram", "resources.ram", Bytes, "Memory per instance"),
    key("--disk", "resources.disk", Bytes, "Disk space per instance"),
    key("--window-length-count --windowLengthCount", "windowConfig.windowLengthCount", Number, "Messages per window"),
    key(
        "--window-length-duration-ms --windowLengthDurationMs",
        "windowConfig.windowLengthDurationMs",
        Number,
        "Milliseconds per window",
    ),
    key(
        "--sliding-interval-count --slidingIntervalCount",
        "windowConfig.slidingIntervalCount",
        Number,
        "Messages from one window to the next",
    ),
    key(
        "--sliding-interval-duration-ms --slidingIntervalDurationMs",
        "windowConfig.slidingIntervalDurationMs",
        Number,
        "Milliseconds from one window to the next",
    ),
    key("--custom-runtime-options", "customRuntimeOptions", Text, "Options of the runtime"),
    key("--runtime-flags", "runtimeFlags", Text, "Flags for the function's process"),
];

pub(super) fn functions() -> Vec<Verb> {
    let named = |more: &[Field]| [&NAMING[..], more].concat();
    let create = named(SETTINGS);
    let auth = local("--update-auth-data", "auth", ON, "Ignored: workers renew a function's token themselves");
    let update = [&create[..], &[auth]].concat();
    let instance = path("--instance-id", "instance", Number, "Only this instance, counted from 0").optional();
    let one = named(&[instance]);
    let logs = named(&[instance.at(super::Target::Local)]);
    let trigger = named(&[
        local("--trigger-value --triggerValue", "value", Text, "The payload").either(),
        local("--trigger-file --triggerFile", "file", File, "A file with the payload").either(),
        local("--topic", "input", Text, "The input topic, if there are several"),
    ]);
    let query = named(&[
        path("--key -k", "key", Text, "The key"),
        local("--watch -w", "watch", ON, "Check every second, and print each new value"),
    ]);
    let put = named(&[local("--state -s", "state", Json, "key, and stringValue, numberValue or byteValue").required()]);
    let download =
        named(&[local("--destination-file --destinationFile", "file", File, "The file to write").required()]);
    verbs! {
        "create" POST "/" create Functions "Deploy a function; without a name, it is named after its class or file"
            "--wasm upper.wasm --inputs words --output shouts" => Worker(Deploy);
        "update" PUT "/" update Functions "Change a function's code or settings; omitted ones are unchanged"
            "--name upper --parallelism 2" => Worker(Deploy);
        "delete" DELETE "/" NAMING Functions "Delete a function and its state" "--name upper" => Worker(Call);
        "get" GET "/" NAMING Functions "A function's settings" "--name upper" -> "The settings" => Worker(Call);
        "list" GET "/" [TENANT, NAMESPACE] Functions "The functions of a namespace" "--tenant acme --namespace orders"
            -> "Their names" => Worker(List);
        "status|getstatus" GET "/{instance}/status|/status" one Functions "Whether a function's instances run, and their errors"
            "--name upper" -> "The status of each instance" => Worker(Call);
        "stats" GET "/{instance}/stats|/stats" one Functions "A function's message counts and latency" "--name upper"
            -> "Totals, and the values of each instance" => Worker(Call);
        "logs" GET "/logs" logs Functions "A function's latest log lines" "--name upper"
            -> "The time, instance, level and text of each line" => Worker(Logs);
        "start" POST "/{instance}/start|/start" one Functions "Start stopped instances" "--name upper" => Worker(Call);
        "stop" POST "/{instance}/stop|/stop" one Functions "Stop instances; messages wait in the subscription" "--name upper" => Worker(Call);
        "restart" POST "/{instance}/restart|/restart" one Functions "Restart instances" "--name upper" => Worker(Call);
        "trigger" POST "/trigger" trigger Functions "Publish a message to a function's input, and wait for the result"
            "--name upper --trigger-value hello" -> "The function's output" => Worker(Trigger);
        "querystate" GET "/state/{key}" query Functions "Read a key of a function's state" "--name count --key hello"
            -> "The key and its value" => Worker(QueryState);
        "putstate" POST "/state" put Functions "Set a key of a function's state"
            r#"--name count --state '{"key":"hello","numberValue":0}'"# => Worker(PutState);
        "download" GET "/download" download Functions "Save a function's code" "--name upper --destination-file upper.wasm" => Worker(Download);
        "localrun" GET "/" [] Anybody "Run a function on this machine" => Unsupported("use `meridian functions test` to run a function locally");
        "upload" POST "/" [] Anybody "Store a file for functions" => Unsupported("use `meridian admin packages upload` to store code");
    }
}

pub(super) fn packages() -> Vec<Verb> {
    let metadata = [
        key("--description -d", "description", Text, "What the package is"),
        key("--contact -c", "contact", Text, "Who maintains it"),
        key("--properties -P", "properties", Pair, "A property; can be repeated"),
    ];
    let file = local("--path", "file", File, "The local file").required();
    let upload = [&[file][..], &metadata].concat();
    let update = [metadata[0].required(), metadata[1], metadata[2]];
    let kind = path("--type", "type", Choice("function source sink"), "The type").or("function");
    verbs! {
        "upload" POST "/admin/v3/packages/{package}" upload Packages "Store a file as TYPE://TENANT/NAMESPACE/NAME@VERSION"
            "--path upper.wasm" => Worker(UploadPackage);
        "download" GET "/admin/v3/packages/{package}" [file] Packages "Save a package as a file" "--path upper.wasm" => Worker(DownloadPackage);
        "list" GET "/admin/v3/packages/{type}/{ns}" [kind] Packages "The packages of a namespace" -> "Their names" => Worker(Send);
        "list-versions" GET "/admin/v3/packages/{package-name}" [] Packages "The versions of a package" -> "The versions" => Worker(Send);
        "get-metadata" GET "/admin/v3/packages/{package}/metadata" [] Packages "A package's metadata"
            -> "Its description, contact and properties" => Worker(Send);
        "update-metadata" PUT "/admin/v3/packages/{package}/metadata" update Packages "Replace a package's metadata"
            "--description stable" => Worker(Send);
        "delete" DELETE "/admin/v3/packages/{package}" [] Packages "Delete one version; functions keep their copy" => Worker(Send);
    }
}

pub(super) fn workers() -> Vec<Verb> {
    verbs! {
        "get-cluster" GET "worker/cluster" [] Super "The workers of this region" -> "One record per worker" => Worker(Send);
        "get-cluster-leader" GET "worker/cluster/leader" [] Super "The first worker, since workers have no leader" -> "Its record" => Worker(Send);
        "get-function-assignments" GET "worker/assignments" [] Super "Where instances run" -> "Instances by worker" => Worker(Send);
        "function-stats" GET "worker-stats/functionsmetrics" [] Super "Statistics of function instances"
            -> "One record per instance" => Worker(Send);
    }
}

//! The live scenarios: what each shows, its load, and its usual duration in seconds.
//!
//! `timed` measures a pause or a rate, or fails nodes over; `busy` keeps a core busy or starts a JVM or a browser;
//! `waiting` mostly waits. When in doubt, use `timed`. This binary has no test harness: `#[test]` functions do not run here.

#[path = "scenarios/extended.rs"]
mod extended;

use extended::EXTENDED;
use live::{Scenario, busy, timed, waiting};

/// For `cargo xtask test`. They need no worker, no root and no tool, and import only the packages of `requirements-quick.txt`.
const QUICK: &[Scenario] = &[
    // The official client uses every subscription type.
    waiting("every_subscription_type.py", 3),
    // librdkafka produces, consumes and administers, shares topics with Pulsar clients, and bad requests harm nothing.
    waiting("kafka/one_node.py", 20),
    // paho uses the features of MQTT 3.1, 3.1.1 and 5.
    waiting("mqtt/features.py", 4),
    // AMQP 0-9-1 with pika: routing, acknowledgements, queue arguments and RabbitMQ's errors.
    waiting("amqp/features.py", 3),
    // Nothing acknowledged is lost or forgotten by SIGKILL.
    waiting("killed_and_restarted.py", 10),
    // Three nodes lose any one and then all at once and nothing acknowledged.
    timed("three_nodes.py", 28),
    // A region is killed taken over and comes back with everything.
    waiting("lost_region.py", 12),
    // A backup comes back the same elsewhere and to a moment.
    waiting("backup_restore.py", 19),
    // No command tells anything to wrong tokens.
    waiting("wrong_tokens.py", 5),
    // Quotas, usage accounting and namespace deletion apply to MQTT and AMQP clients.
    waiting("services/tenant_quotas.py", 12),
    // At its storage or memory quota, a tenant can still drain and delete with every protocol.
    waiting("services/draining.py", 25),
    // The metric, the log and `doctor` warn before a limit is reached.
    waiting("operations/limits.py", 15),
];

/// For `cargo xtask merge-check`: a short scenario for each other feature. Together they take about five minutes on two cores.
const MERGE_CHECK: &[Scenario] = &[
    // Every case of the conformance suite holds with the official client.
    busy("conformance.py", 95),
    // Transactions keep their outcomes after a kill, and stay within their role and region.
    busy("transactions/boundaries.py", 15),
    // Quotas of roles hold for every protocol, and dispatch quotas count decompressed bytes.
    waiting("quotas/roles.py", 12),
    // Logins wait for their password check, and SQL connections count for their tenant.
    waiting("quotas/admission.py", 12),
    // Idle topics are evicted on three nodes, and keep their backlogs and policies through a kill.
    waiting("idle_topics.py", 45),
    // Two regions evict the topics and services of a protected namespace, and move it without loading them.
    waiting("geo/idle_replicas.py", 30),
    // The Go client's transactions work on three nodes.
    waiting("transactions/go_client.py", 10),
    // A tenant's user logs in with every protocol on three nodes, and its connections end with its secret.
    busy("security/users.py", 25),
    // A tenant gets default quotas, and reads its own metrics and audit log from three nodes.
    busy("security/tenant_views.py", 15),
    // Kafka's admin client and the CLI manage ACLs and SCRAM passwords, and a denial reaches open connections.
    busy("security/acls.py", 15),
    // A node whose metadata lags serves what another node has just acknowledged.
    timed("read_your_writes.py", 4),
    // Functions follow Pulsar's model: inputs, guarantees, retries, state, windows, updates and deletion.
    busy("functions/model.py", 25),
    // Pulsar's Python functions run unchanged, in a sandbox.
    busy("functions/python_runtime.py", 30),
    // Webhooks are authenticated and stored once; the HTTP sink signs, retries and makes dead letters.
    waiting("connectors/webhooks.py", 8),
    // The Pulsar source and sink copy messages and schemas.
    waiting("connectors/other_cluster.py", 5),
    // Change capture and the PostgreSQL sink: types, changed tables, lost slots, bad rows and TLS.
    waiting("connectors/postgres.py", 25),
    // Random tables equal their PostgreSQL copies and Iceberg mirrors after changes, DDL, lag and a kill.
    waiting("connectors/postgres_differential.py", 25),
    // Records of all formats become the rows that PyIceberg reads, through changes of schemas, topics and files.
    busy("tables/contents.py", 15),
    // psql, psycopg, JDBC and Grafana's statements work, under permissions and limits.
    busy("sql/clients.py", 12),
    // The system catalogs give psql, JDBC and other tools the same results as PostgreSQL's.
    busy("sql/catalog.py", 20),
    // The solutions of PostgreSQL Exercises give PostgreSQL's rows in its order, or a listed refusal.
    busy("sql/exercises.py", 12),
    // Users' secrets open SQL and Iceberg, and an idle SQL connection ends with its credentials.
    waiting("tables/logins.py", 7),
    // In SQL, a late message from another region does not replace a newer value.
    waiting("sql/regions.py", 4),
    // MQTT sessions, retained messages and shared groups survive a raise to four shards, and `$SYS` covers all of them.
    waiting("mqtt/shards.py", 10),
    // Kafka transactions commit, abort, fence and time out, within the permissions of their role.
    waiting("kafka/transactional.py", 15),
    // `meridian migrate` copies settings, messages and positions exactly, through kills.
    waiting("kafka/migration.py", 15),
    waiting("migrate/from_pulsar.py", 20),
    // librdkafka and Java clients log in with SCRAM; librdkafka also with a client certificate.
    waiting("kafka/scram_and_certificates.py", 8),
    // Confluent's registry client and serializers work, within the permissions and limits of their login.
    waiting("kafka/schema_registry.py", 8),
    // Kafka's Java producer, consumer and admin client work with default settings.
    busy("kafka/java_clients.py", 10),
    // Share consumers accept, release and reject records, lose their locks, and are administered.
    busy("kafka/share_groups.py", 20),
    // Keys, headers, payloads and CloudEvents cross every pair of protocols.
    waiting("services/message_model.py", 8),
    // MQTT and AMQP clients log in over TCP, TLS and WebSocket, and are closed when they lose their permissions.
    waiting("services/logins.py", 11),
    // Any node forwards clients to a service's host, and another node takes over from a killed one.
    busy("services/forwarding.py", 8),
    // Usage and dispatch rates count what MQTT and AMQP clients receive, on three nodes.
    waiting("services/deliveries.py", 25),
    // Two regions agree on the latest value of a key after a failover.
    waiting("compaction/after_failover.py", 5),
    // Many delayed messages hold back nothing, and their changes survive kills and the loss of a region.
    busy("delayed/reminders.py", 20),
    // Stats on a terminal, schema and token files, the root path, and clients of a deleted partitioned topic.
    waiting("admin/first_use.py", 4),
    // `meridian topic` and `group`, metrics and the console show the groups of every protocol, also after a node's loss.
    busy("cli/groups.py", 40),
    // `/openapi.json` is valid, and the server has each of its operations.
    waiting("admin/openapi.py", 10),
    // The Go admin client and the calls of Terraform and KEDA work.
    waiting("go_admin.py", 5),
    // A subscription moves to the other region and back and goes on exactly.
    waiting("moved_subscription.py", 11),
    // Fourteen kinds of state and a connected client are exact through moves, a cut link, an added and a replaced region.
    waiting("geo/drill.py", 45),
    // A newcomer loses a region and gets it back with the commands that the playground prints.
    waiting("playground_lesson.py", 5),
    // The commands of the README, the tutorial and the guides work as printed.
    busy("manual/guides.py", 45),
    // Commands share output flags, duration units and connection settings.
    waiting("cli/conventions.py", 10),
    // Spans follow a message over two regions and a stalled collector holds nobody up.
    waiting("traced.py", 11),
    // Three regions in a row and with a cut hold the same.
    waiting("three_regions.py", 11),
    // A certificate login reaches any owner without plaintext ports.
    waiting("web/any_owner.py", 20),
    // Tokens of an issuer are accepted while its keys are rotated and after it is gone.
    waiting("openid.py", 10),
    // A start that cannot succeed names the cause and the remedy.
    waiting("bad_start.py", 5),
    // Signals stop a server in order or not at all also as process one.
    waiting("signals.py", 3),
    // The admin API keeps tenants namespaces and policies as pulsar does.
    waiting("admin_rest.py", 2),
    // The admin API works on topics while clients use them.
    waiting("admin_topics.py", 8),
    // The console counts partitioned topics once and lists namespaces and subscriptions on three nodes.
    busy("ui/views.py", 25),
    // Qpid Proton uses the features of AMQP 1.0, and bad input harms no other client.
    waiting("amqp1/one_node.py", 8),
    // A Qpid JMS program works with default settings.
    busy("amqp1/jms.py", 7),
    // Policies, streams and consistent hashing, by checks that RabbitMQ passes too.
    waiting("amqp/like_rabbitmq.py", 7),
    // RabbitMQ's management API on three nodes with authentication.
    waiting("amqp/management.py", 10),
    // Every confirmed AMQP message is delivered while nodes are killed.
    waiting("amqp/failover.py", 15),
    // Metrics are Prometheus text with the names of dashboards.
    waiting("metrics.py", 5),
    // An unmounted or unshared directory counts as unavailable.
    waiting("offload/directories.py", 15),
    // The command line says what it did and why it did not.
    waiting("admin_cli.py", 5),
    // `produce` and `consume` handle partitions, patterns, files and pipes, and explain themselves at a terminal.
    waiting("cli/produce_consume.py", 20),
    // `--all-protocols` opens the standard ports, and names the flag of a busy one.
    waiting("cli/all_protocols.py", 3),
    // Every command has a man page that `man` formats without a warning.
    waiting("cli/man_pages.py", 3),
    // Shells complete commands and the server's names, which stay text.
    waiting("cli/completion.py", 10),
    // `meridian user` finds the tenant, grants permissions, and prints logins that work.
    waiting("cli/users.py", 5),
    // A node with shards serves every protocol, and keeps its data when their count changes.
    waiting("sharding/one_node.py", 8),
    // Encrypted tenants leave no message on any disk and go with their keys.
    busy("encryption.py", 32),
    // The storage class `object` serves every protocol and feature, and leaves no message on the disks.
    waiting("offload/object_class.py", 20),
    // Write caching loses nothing in a crash, and only the end of a log in a power loss.
    waiting("storage/write_caching.py", 10),
    // Data directories of older versions open whole and go on.
    waiting("old_folders.py", 130),
    // TLS admits authenticated clients and takes new certificates while running.
    waiting("tls.py", 17),
];

const SUITES: [(&str, &[Scenario]); 3] = [("--quick", QUICK), ("--merge-check", MERGE_CHECK), ("--extended", EXTENDED)];

/// Takes the flags of suites, `--speed-goals`, or parts of the paths to run. Without arguments, it runs all scenarios.
fn main() -> anyhow::Result<()> {
    let (flags, filters): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|argument| argument.starts_with("--"));
    let all = [QUICK, MERGE_CHECK, EXTENDED].concat();
    if flags.is_empty() {
        return live::run_all(&all, filters.into_iter());
    }
    if flags == ["--speed-goals"] {
        return live::run_speed_goals(&all);
    }

    let mut selected = Vec::new();
    for flag in &flags {
        let Some((_, suite)) = SUITES.iter().find(|(name, _)| name == flag) else {
            anyhow::bail!("unknown flag {flag}: use --quick, --merge-check, --extended or --speed-goals");
        };
        selected.extend_from_slice(suite);
    }
    live::run_all(&selected, filters.into_iter())
}

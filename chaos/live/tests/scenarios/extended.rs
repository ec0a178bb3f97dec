//! The scenarios that `cargo xtask merge-check --all` adds.

use live::{Scenario, busy, timed, waiting};

pub(crate) const EXTENDED: &[Scenario] = &[
    // Go Java and Python consumers skip nothing when they reconnect.
    busy("delivery/no_gaps.py", 75),
    // Go Java and Python clients of a standby region survive failover failback and deletion.
    busy("delivery/through_standby.py", 29),
    // Every case with the official Java client holds.
    busy("java_cases.py", 56),
    // The v5 Java client produces and consumes on ordinary and partitioned topics.
    busy("delivery/v5_client.py", 30),
    // Java workers copy each message to four topics exactly once while nodes are killed.
    busy("transactions/atomicity.py", 25),
    // Backups skip aborted messages and wait for open transactions.
    busy("transactions/backup.py", 8),
    // Aborted messages stay hidden in offloaded ledgers, also after a restore.
    busy("transactions/offloaded.py", 10),
    // The routes, tokens and system topics that workers rely on.
    waiting("worker_contract.py", 16),
    // Counts, order and windows of functions stay exact while workers and nodes are killed.
    timed("functions/exactly_once.py", 45),
    // Functions and their state follow a switchover and a failover, and are restored from a backup.
    timed("functions/failover.py", 30),
    // Bad functions are named and contained, within their tenant's permissions and quotas.
    busy("functions/isolation.py", 20),
    // The CLI manages functions and packages, applies pipelines, and traces a message through them.
    busy("functions/pipelines.py", 25),
    // Pulsar's Java functions and its admin client work, with state.
    busy("functions/java_runtime.py", 45),
    // A JVM's token is renewed, and ends within seconds of a stop, a deletion or the loss of its worker.
    waiting("functions/java_lease.py", 100),
    // Each SDK goes from `init` to a tested function.
    busy("functions/sdks.py", 15),
    busy("functions/sdk_python.py", 70),
    busy("functions/sdk_javascript.py", 90),
    // Sources and sinks are validated, hide secrets, obey grants and quotas, and work with Pulsar's admin client.
    busy("connectors/rest_api.py", 10),
    // The CLI, pipelines, logins and backups with connectors, tables and SQL.
    waiting("connectors/operations.py", 18),
    // A sink writes the new messages of a restored region.
    waiting("connectors/restored_sink.py", 8),
    // Connectors lose and repeat nothing while workers, nodes and the other side are killed.
    timed("connectors/kills.py", 25),
    // Connectors follow a switchover, and a source reads again what a lost region had not replicated.
    timed("connectors/failover.py", 12),
    // They stay exact through kills inside a snapshot, a large transaction and a commit.
    waiting("connectors/postgres_kills.py", 25),
    // The copy of a changing table equals its source after a switchover and a failover.
    timed("connectors/postgres_failover.py", 15),
    // It does so too if no position of the source was replicated.
    waiting("connectors/postgres_early_failover.py", 10),
    // Change capture after a restore, a promoted standby and an altered publication.
    waiting("connectors/postgres_gaps.py", 45),
    // Change capture through DDL, with schemas, and with tables that are unsafe to publish.
    waiting("connectors/postgres_ddl.py", 60),
    // Copies and mirrors of random tables stay equal through all faults, on the oldest and the newest PostgreSQL.
    busy("connectors/postgres_differential_oldest.py", 150),
    busy("connectors/postgres_differential_newest.py", 150),
    busy("connectors/postgres_differential_oldest_crashes.py", 150),
    busy("connectors/postgres_differential_newest_crashes.py", 150),
    // The PostgreSQL sink waits instead of rounding a value, merging rows or firing a cascade.
    waiting("connectors/postgres_copies.py", 30),
    // The steps of a pipeline keep the order of each key through retries and kills.
    waiting("functions/order.py", 25),
    // Files and objects are read and written once, through rotation, kills and failed uploads.
    waiting("connectors/files.py", 20),
    // Tables follow permissions, a failover with late messages, and a restore.
    waiting("tables/regions.py", 20),
    // A mirror equals its PostgreSQL table through changes of rows and columns, or stops and says why.
    waiting("tables/mirror.py", 150),
    // A mirror stops the tables that it loses and outlasts a quota, and compaction keeps truncations.
    waiting("tables/mirror_tables.py", 60),
    // A mirror or an exact copy that has missed events stops until a new snapshot.
    waiting("tables/missed_events.py", 40),
    // A copy notices losses on partitions, before a function, by eviction and by a restore, and raises no false alarm.
    waiting("connectors/postgres_losses.py", 100),
    // A mirror equals its source after kills, a switchover, and a failover with late events.
    waiting("tables/mirror_failover.py", 45),
    // Tables count in the storage quota. They and transactional ids are deleted with their tenant, and nothing else is.
    waiting("tables/tenants.py", 70),
    // A sink stops when its owner loses its permission, also after a restart, a restore and a failover.
    waiting("connectors/owners.py", 45),
    // Amounts of `money` keep their value in currencies with any number of decimals.
    waiting("connectors/postgres_money.py", 25),
    // Owners, a tenant's metrics, the storage quota and deletion hold on three nodes, with tables in S3.
    waiting("connectors/tenants_in_cluster.py", 60),
    // A table in S3 stays exact while workers are killed within commits, and while its bucket is gone.
    busy("tables/faults.py", 20),
    // Uploads have the configured checksum and encryption, and a table in Azure names the right account.
    busy("tables/cloud_settings.py", 15),
    // A function that outgrows the worker is stopped while it grows.
    busy("functions/memory_limit.py", 10),
    // SQL reads a table and the log after it exactly once, on three nodes, and prunes both.
    busy("sql/queries.py", 20),
    // Written and generated queries give the same results as in PostgreSQL, or a known refusal.
    busy("sql/differential.py", 70),
    // SQLAlchemy, pandas, asyncpg and psycopg get the same results as from PostgreSQL, also with arrays and cursors.
    busy("sql/drivers.py", 25),
    // TPC-H and TPC-DS give PostgreSQL's rows in its order.
    busy("sql/tpc.py", 55),
    // The console draws pipelines, controls functions, connectors and tables, and runs SQL.
    busy("ui/pipelines.py", 45),
    // Invalid MQTT packets, a reconnect storm and stalled subscribers harm no other client.
    busy("mqtt/bad_input.py", 4),
    // MQTT sessions move between nodes, and kills lose no message and repeat none with QoS 2.
    timed("mqtt/failover.py", 22),
    // The queues of offline MQTT sessions wait on disk, through kills, more shards, a switchover and a failover.
    timed("mqtt/offline_queues.py", 40),
    // With MQTT shards, a killed node disconnects only its share of the clients. Restores and failovers keep all sessions.
    timed("mqtt/shard_failures.py", 60),
    // MQTT shards have merged lists, are billed once, and obstruct neither quotas, deletions nor a first primary region.
    timed("mqtt/shard_operations.py", 30),
    timed("mqtt/shard_raises.py", 45),
    // An outage of one region loses no MQTT message, and a switchover repeats none.
    waiting("mqtt/two_regions.py", 35),
    // Every Kafka topic config is read back as it was set and has its effect, on new and existing topics.
    busy("kafka/topic_configs.py", 15),
    // Kafka offsets by record time, deleted records, and throttle times.
    waiting("kafka/offsets_and_quotas.py", 12),
    // An idempotent Kafka producer and a consumer group lose and repeat nothing when nodes are killed.
    timed("kafka/failover.py", 28),
    // A deletion under Kafka producers leaves no partition that the recreated topic lacks.
    busy("kafka/deletion.py", 10),
    busy("kafka/many_partitions.py", 15),
    // Abandoned groups and transactional ids beyond the coordinators' memory are all kept, listed and served after a kill.
    busy("kafka/idle_state.py", 60),
    // Consumers that name their zone read there, in both storage classes, and continue when a node is killed.
    busy("kafka/zones.py", 90),
    // Running Kafka clients follow a switchover without repeating a record, and a failover without skipping one.
    timed("kafka/regions.py", 60),
    // Running consumers keep their offsets behind aborted records, and when a new primary restarts alone.
    timed("kafka/moved_consumers.py", 25),
    // Groups with Kafka's consumer protocol follow new topics, and keep their assignments when the coordinator is killed.
    timed("kafka/consumer_protocol.py", 55),
    // Transactional Kafka processors copy each record once while they and the nodes are killed.
    busy("kafka/exactly_once.py", 25),
    // Kafka groups in the admin API, the CLI, metrics and the console, on three nodes and under permissions.
    busy("kafka/operations.py", 20),
    // After a restore, Kafka records keep their offsets and groups continue at the same records.
    waiting("kafka/group_backup.py", 15),
    // The Kafka source and sink are exactly-once through kills, and reach only granted brokers.
    waiting("kafka/source_and_sink.py", 20),
    // Migration and connectors log in with OAUTHBEARER and MSK's IAM; a connector has only its tenant's keys and grants.
    waiting("kafka/token_logins.py", 15),
    // A source that starts at the latest records skips no later one in a failover.
    waiting("kafka/source_failover.py", 10),
    // Kafka clients log in with SASL, also over TLS, and reach only what their role may.
    waiting("kafka/authentication.py", 15),
    // A schema id means the same on every node, after kills, in another region and after a restore.
    waiting("kafka/schema_ids.py", 15),
    // A share group loses no record, and repeats no accepted one, when nodes and a region are killed.
    timed("kafka/share_failover.py", 25),
    // A paused former owner gives no stale response, and bundle splits disconnect no MQTT or AMQP client.
    timed("services/ownership.py", 15),
    // Sessions, retained messages, wills, bindings and queues follow a switchover and a failover.
    waiting("services/primary_region.py", 22),
    // Compaction frees storage and survives kills, on three nodes with encryption.
    busy("compaction/space_and_kills.py", 20),
    // A topic that an older version compacted reads the same, and its next compaction frees storage.
    waiting("compaction/migration.py", 3),
    // Backups restore the values of a compacted topic whose ledgers are freed.
    waiting("compaction/backup.py", 5),
    // Offload policies, requests, reads of released ledgers, usage and deletion work with the official client.
    waiting("offload/surface.py", 25),
    // A disk that nears full makes the region offload, and publishing continues.
    busy("offload/filling_disk.py", 30),
    // While the store is down, only its topics wait.
    waiting("offload/object_class_outage.py", 100),
    // Lost journal objects are reported, and can be restored or given up.
    waiting("offload/object_class_loss.py", 60),
    // Changes of class, and a killed or paused owner, lose nothing.
    waiting("offload/object_class_cluster.py", 40),
    // The class `object` with transactions, delayed messages and AMQP 1.0 through kills, and with competing tenants.
    busy("offload/object_class_combinations.py", 90),
    // A copy of the data directories takes no object from the original, and a move needs at most one confirmation.
    waiting("offload/copied_directories.py", 35),
    // Publishes succeed while the store's token cannot be renewed, and `doctor` reports that and soft delete.
    waiting("offload/google_identity.py", 15),
    // The class waits for the last upgrade, and then keeps older versions out.
    waiting("offload/object_class_upgrade.py", 25),
    // Every route of the Java admin client answers as the table of routes says.
    busy("admin_routes.py", 65),
    // Policies without effect are reported and survive restart export and backup.
    waiting("admin/policies_without_effect.py", 4),
    // A forced deletion under a connected producer leaves no partition, and the recreated topic loses nothing.
    busy("admin/forced_deletion.py", 20),
    // A team has its quota over three nodes slows no other and can be suspended.
    timed("teams.py", 34),
    // Limits hold over nodes and regions and against a storm of names.
    timed("tenant_limits.py", 47),
    // Usage is exact after kills and a quota on stored bytes refuses only producers.
    busy("accounting.py", 33),
    // Consumers by pattern get a topic made later from its first message.
    timed("pattern_consumers.py", 7),
    // Nodes are removed replaced and refused by name while publishing goes on.
    timed("membership.py", 51),
    // Every disk is replaced in turn with no command, and a stop waits until the region can do without the node.
    timed("operations/replacement.py", 35),
    // Pods that are scaled away have their entries copied first, and their volumes can be used again.
    timed("operations/scale_down.py", 70),
    // `cluster recover` after the loss of a majority, and the former members' attempts to return.
    timed("operations/lost_majority.py", 100),
    // The same in the primary and the standby of a protected namespace, with every kind of state.
    timed("operations/recovered_regions.py", 100),
    // All founders lose their disks, and nodes that joined later do not.
    timed("operations/lost_founders.py", 50),
    // A standalone node becomes the first of three, and then loses its disk.
    timed("operations/scale_up_from_one.py", 60),
    // A primary region without brokers is replaced.
    timed("operations/lost_brokers.py", 30),
    // A node without a majority, the store or a key is not ready, and gives its topics away.
    timed("operations/readiness.py", 70),
    // Brokers join, leave and are killed, and a storage node is drained, while clients publish.
    timed("storage/node_roles.py", 100),
    // Producers and consumers of both storage classes miss nothing while brokers join and leave; prints their pauses.
    timed("storage/broker_pauses.py", 30),
    // MQTT sessions, AMQP queues, transactions and failovers while all brokers are replaced.
    timed("geo/drill_roles.py", 90),
    // Nodes join leave and are replaced while others are cut off frozen or killed.
    timed("changes_under_faults.py", 33),
    // A region that suffers one fault after another loses nothing acknowledged.
    timed("hurt_in_turns.py", 73),
    // Nothing acknowledged is lost by power cuts of one two and all nodes.
    timed("power_cut.py", 18),
    // A disk without a free byte keeps no other node from writing metadata.
    timed("full_metadata.py", 151),
    // Metadata that is read from the snapshot file reaches a lagging node, and outlasts a kill of all nodes.
    busy("large_metadata.py", 40),
    // Three nodes that disagree about the time keep order and owners.
    timed("wrong_clocks.py", 16),
    // Three nodes lose one after the other and publishing pauses no longer than for the first.
    timed("losses.py", 13),
    // Bundles are split under load and a node that was away gets bundles again.
    timed("bundles.py", 41),
    // Resource groups settings and deletion of inactive topics hold on three nodes.
    timed("region_policies.py", 22),
    // Busy topics of one bundle and of one node are moved apart and then stay.
    timed("hot_node.py", 44),
    // Isolation and anti affinity hold while nodes go and come.
    timed("placement.py", 17),
    // Each node answers for topics that several serve.
    busy("many_owners.py", 18),
    // Lost replicas are restored at the set rate and then another node may be lost.
    timed("repair.py", 38),
    // A node copies what it missed by itself, through its own kill and that of the leader.
    timed("repair_workers.py", 15),
    // Two regions of three nodes lose a leader and wake a frozen node and stay exact.
    busy("playground_of_six.py", 24),
    // A producer moves to the other region with its permissions schemas and sequence ids.
    waiting("moved_producer.py", 5),
    // A restarted producer loses nothing to a failback or an old disk.
    waiting("recovery/restarted_producer.py", 11),
    // A primary moves to the other region and back under load and every message comes once.
    timed("home_moves.py", 62),
    // Message ids keep growing for a cumulative consumer through switchovers and a failover.
    waiting("ids/cumulative_consumer.py", 5),
    // Each example prints what its README shows.
    busy("manual/examples.py", 25),
    // Two regions hold the same messages after kills and a freeze.
    waiting("two_regions.py", 26),
    // Each reason for which nothing arrives is explained.
    busy("explained.py", 17),
    // Doctor trace top and bundle tell of a machine three nodes and two regions.
    busy("diagnosing.py", 18),
    // At its memory limit a node refuses new clients, serves the connected ones, and recovers.
    busy("memory_limit.py", 12),
    // The state of every protocol counts against its tenant's memory and storage.
    busy("services/tenant_state.py", 20),
    // So do the state of topics and the metadata, also after a node or a region fails.
    busy("services/tenant_accounts.py", 45),
    // What lags while a link is cut is shown and regions are proven equal or not.
    waiting("watched_regions.py", 9),
    // With a witness, a standby takes over after a cut, a kill and a freeze, unless it is barred or the failover is paused.
    timed("geo/auto_failover.py", 70),
    // Clients of five protocols follow a kill, a freeze and a switchover through the shipped HAProxy configuration.
    timed("geo/one_address.py", 60),
    // That configuration starts while a region's name does not resolve, and follows DNS.
    waiting("geo/proxy_names.py", 6),
    // Behind HAProxy with the PROXY protocol, every port knows the client's address. Untrusted and bad headers are refused.
    waiting("proxies/proxy_protocol.py", 40),
    // The commands work through one forwarded port or one load balancer, while no advertised address is reachable.
    busy("proxies/one_port.py", 80),
    // A role's rate is shared by protocols and shards, is managed by Kafka's admin client, and reaches a standby and a backup.
    waiting("quotas/roles_in_regions.py", 40),
    // Decompression is billed, and does not delay another tenant.
    timed("quotas/cpu_share.py", 20),
    // Clients of an advertised listener get only its addresses, also across shards, a restart and a switchover.
    waiting("listeners.py", 30),
    // Users follow a failover and a restore, and a deleted one does not return.
    waiting("security/users_in_regions.py", 15),
    // ACLs follow a failover and a restore, and end with their namespace.
    waiting("security/acls_in_regions.py", 20),
    // Every port and operation is crossed with every kind of caller, and a new one must be classified.
    busy("security/matrix.py", 60),
    busy("security/matrix_tls.py", 80),
    // Each quota holds on its ports, with and without TLS, for every kind of caller.
    busy("security/matrix_quotas.py", 120),
    busy("security/matrix_quotas_tls.py", 120),
    // Kafka Streams and Kafka Connect need only the ACLs that the manual lists.
    busy("kafka/applications_with_acls.py", 60),
    // A tenant's admin runs kafka-acls and kafka-configs, and sends the requests of Terraform's Kafka provider.
    busy("kafka/operator_tools.py", 60),
    // Kafka's tools for clusters and MirrorMaker 2, on three nodes.
    busy("kafka/cluster_tools.py", 120),
    // A revoked user leaves no will, and its secret does not return with a restore.
    waiting("security/revoked_users.py", 20),
    // SQL counts in role quotas, and a recreated tenant inherits no usage.
    waiting("security/query_accounting.py", 20),
    // The password file is reloaded, and the signing key is rotated.
    waiting("security/key_and_password_changes.py", 25),
    // The console manages users, and accepts passwords.
    busy("ui/users.py", 25),
    // The console logs in with OpenID Connect, and renews its token.
    busy("ui/single_sign_on.py", 25),
    // A tenant's admin manages ACLs and quotas of roles in the console, and reads its metrics and audit log.
    busy("ui/self_service.py", 20),
    // The console finds messages of every protocol, and decodes Confluent's formats.
    busy("ui/find_messages.py", 40),
    // Charts have history when they open, and gaps where a node has not measured, on three nodes with two shards.
    waiting("ui/charts.py", 90),
    // The console lists the groups of all protocols together, and declares queues, exchanges and bindings.
    busy("ui/protocols.py", 40),
    // An operator creates a tenant in the console, sets its quotas, checks readiness and fails over.
    busy("ui/failover.py", 35),
    // The console shows damaged topics and recorded losses.
    busy("ui/lost_data.py", 40),
    // Topics that differ between regions are reported and block planned moves.
    waiting("geo/diverged_topics.py", 6),
    // The drill with three-node regions, Java and Go clients, transactions, a function and a source.
    timed("geo/drill_three_nodes.py", 240),
    // The same with one-node regions, over links with 100 ms of round trip and 1% loss.
    busy("geo/drill_slow_link.py", 85),
    // The drill with the storage class `object`, and a standby without a store.
    busy("geo/drill_object_class.py", 85),
    // Consumers of every protocol can tell the messages that a lost region sends when it returns.
    waiting("geo/late_messages.py", 20),
    // After a failover, exactly-once pipelines of Kafka and Pulsar have each result once.
    busy("geo/whole_transactions.py", 45),
    // No lost node of a three-node region causes an automatic failover, and the loss of the region does.
    timed("geo/auto_failover_three_nodes.py", 120),
    // An older region, an untrusted witness and a time-out of a few round trips are refused or warned of.
    waiting("geo/failover_set_up.py", 30),
    // The election and all tools agree on a rebuilt replica and on a failed rehearsal.
    waiting("geo/failover_verdict.py", 90),
    // A running region and a lost one are removed under `sync`, and the automatic failover goes on between the two.
    waiting("geo/remove_region.py", 50),
    // `geo connect` joins regions through forwarded ports, refuses conflicts, and reconnects a region on empty disks.
    waiting("geo/connect.py", 65),
    // Other regions and a witness learn the addresses of a region that scales or moves, and keep those of an operator.
    waiting("geo/new_addresses.py", 30),
    // Region certificates expire and the CAs are replaced under traffic, with new connections at every step.
    waiting("geo/renewed_certificates.py", 150),
    // A region on empty disks gives no receipt for a protected namespace until it is rebuilt or started fresh.
    waiting("geo/emptied_region.py", 45),
    // A region of exact copies rejoins under its name on empty and on old disks, votes, and is elected again.
    waiting("geo/rebuilt_region.py", 120),
    // A former primary rejoins as an exact copy: its messages are published late, and no exactly-once result is doubled.
    waiting("geo/exact_copies.py", 65),
    // Replicas that differ become exact copies under load, and multi-writer replicas again.
    waiting("geo/conversion.py", 70),
    // Twenty seeded faults and commands under connected clients, Kafka Streams, a function and a mirror.
    timed("geo/random_actions.py", 200),
    // Python's producers send without a pause through switchovers.
    waiting("geo/busy_producers.py", 25),
    // In the playground, messages continue after the primary is cut off.
    waiting("geo/playground_witness.py", 25),
    // Protection encrypts a standby first, and the check finds differing defaults and a removed standby.
    waiting("geo/protected_tenant.py", 25),
    // An election resets no link, and a killed gateway loses and repeats nothing.
    busy("geo/gateways.py", 25),
    // A producer continues after a failover from a primary region that stops responding.
    timed("geo/silent_primary.py", 10),
    // Receipts wait for another region as long as the policy wants.
    timed("held_receipts.py", 14),
    // A namespace quota holds and its neighbour is unmoved.
    timed("quota_and_neighbour.py", 13),
    // Curl and a stock WebSocket client publish and read as far as their permissions and quotas go.
    timed("http_and_websocket.py", 35),
    // HTTPS and secure WebSockets take certificates and tokens and no page of another site.
    waiting("http_by_certificate.py", 2),
    // Over HTTP any node serves any topic.
    waiting("http_of_three.py", 16),
    // One WebSocket reads topics of three nodes under permissions and quotas.
    timed("web/several_topics.py", 12),
    // Metrics are compressed and connections announce their idle time.
    waiting("web/http_headers.py", 1),
    // The playground heals after a cut of 20 s four kills and a freeze of 15 s.
    waiting("playground_healed.py", 47),
    // No admin route lets wrong tokens in.
    waiting("wrong_tokens_admin.py", 18),
    // A revoked permission or token ends what rests on it and a proxy has two roles.
    timed("revoked.py", 4),
    // Every role of a token counts on every node and protocol.
    waiting("security/multi_roles.py", 4),
    // An expired token is renewed or disconnected.
    timed("token_expiry.py", 7),
    // Bad frames and commands cost at most their connection.
    waiting("bad_frames.py", 10),
    // Ten thousand silent connections are closed and disturb nobody.
    busy("half_open.py", 34),
    // Readers that take nothing cost bounded memory and lose their places.
    busy("slow_readers.py", 33),
    // A log that nobody reads ends no server and holds none up.
    waiting("unread_log.py", 4),
    // The unit of the Debian package starts reloads and stops a server that reports its status.
    waiting("packaged.py", 6),
    // The archives and packages of a release install outside the checkout, and run the tutorial.
    busy("deploy/release_files.py", 60),
    // The manual builds into a site whose links resolve and whose search works.
    busy("deploy/manual_site.py", 15),
    // Pods of the Helm chart form a region and find each other when they move.
    busy("helm_chart.py", 31),
    // The Helm chart refuses upgrades that would fail or stop the region.
    waiting("deploy/helm_upgrade.py", 12),
    // The Helm chart renders a pool of storage nodes and an autoscaled pool of brokers.
    busy("deploy/helm_pools.py", 8),
    // The chart's example connects two regions and a witness through their Services, and clients follow a failover at one address.
    timed("deploy/helm_regions.py", 30),
    // The Compose files run one server, and two regions with a witness, under podman.
    timed("deploy/compose.py", 45),
    // Running out of files costs new connections and neither messages nor the server.
    waiting("few_files.py", 14),
    // A full disk refuses publishing and loses nothing.
    busy("full_disk.py", 32),
    // A full disk of one node of three stops nobody and takes part again when freed.
    timed("full_disk_of_three.py", 93),
    // A node that was stopped or cut off during a deletion frees the ledgers when it returns.
    waiting("missed_deletion.py", 15),
    // Damaged files on one node of three cost no acknowledged message.
    busy("bitrot.py", 90),
    // A node that lost parts of its log gets them back from the others.
    waiting("limbo.py", 17),
    // A node outlives one of its disks, and gets that disk's replicas back.
    waiting("storage/failed_disk.py", 50),
    // Topics whose open ledgers have lost too many replicas return only with unclean recovery.
    waiting("storage/unclean_recovery.py", 30),
    // Clients of every protocol, and replication, continue across a recorded loss.
    waiting("storage/lost_data_clients.py", 100),
    // Three nodes with write caching survive a power loss of one node, and of all.
    waiting("storage/write_caching_cluster.py", 45),
    // Results, dead letters, wills, commits and restored messages are never cached.
    waiting("storage/write_caching_moves.py", 12),
    // Kafka's clients continue after a power loss and a switchover.
    waiting("storage/write_caching_regions.py", 15),
    // A tenant with write caching gets no more than its share.
    timed("storage/write_caching_shares.py", 5),
    // A restart after a failed fsync counts as a power loss.
    waiting("storage/write_caching_failed_fsync.py", 5),
    // Write caching starts only when the last node is upgraded.
    waiting("storage/write_caching_upgrade.py", 45),
    // A single node gains disks, continues beside a full one, and waits for a missing one.
    waiting("storage/single_node_disks.py", 18),
    // The console shows and does everything in a real browser.
    busy("console.py", 78),
    // The console creates, publishes, tails, and edits schemas, policies and permissions.
    busy("ui/console_actions.py", 40),
    // Key lookup, delayed messages and transactions work through HTTP, the CLI and the console on three nodes.
    busy("ui/keys_delays_transactions.py", 25),
    // AMQP 1.0 clients log in with tokens, and reach only what their role may.
    waiting("amqp1/logins.py", 3),
    // A queue and a durable subscription lose no accepted message when their host is killed.
    waiting("amqp1/host_failure.py", 10),
    // pika with tokens, client certificates and missing permissions.
    waiting("amqp/logins.py", 2),
    // Policies, streams and consistent hashing through lost nodes, an export, a restore and a failover.
    waiting("amqp/durability.py", 30),
    // A consumer resumes a trimmed stream in another region without skipping messages.
    waiting("amqp/stream_regions.py", 40),
    waiting("amqp/kafka_timestamps.py", 5),
    // Malformed AMQP 0-9-1 and misbehaving clients harm no other client.
    busy("amqp/bad_input.py", 4),
    // `meridian migrate` empties a real RabbitMQ, and copies its definitions and users.
    waiting("migrate/from_rabbitmq.py", 60),
    // It loses nothing when it or either server is killed.
    waiting("migrate/from_rabbitmq_kills.py", 80),
    // Each user may do the same on a real RabbitMQ and after `meridian migrate`.
    waiting("migrate/rabbitmq_application.py", 90),
    // An unchanged Celery worker.
    waiting("amqp/celery_worker.py", 8),
    // RabbitMQ's management API at quotas, under TLS, and through the loss of a node and a switchover.
    waiting("amqp/management_faults.py", 45),
    // MQTT and AMQP in the admin API, the CLI and the console, on three nodes and with hostile names.
    busy("services/operations.py", 20),
    // Deleted queues leave no topic, subscription or message in any region, through an outage and every kind of move.
    waiting("services/queue_churn.py", 35),
    // A restore brings back sessions, retained messages, bindings and queue contents.
    waiting("services/restored.py", 8),
    // Export and apply carry AMQP exchanges, queues and bindings.
    waiting("services/definitions.py", 8),
    // The state that the first version with MQTT and AMQP stored is still read.
    waiting("services/stored_state.py", 3),
    // The console asks other nodes only with the permissions of its visitor.
    waiting("console_doors.py", 4),
    // A real Prometheus has data for every core name.
    waiting("scraped.py", 10),
    // Every alert has its line and its test and every panel its data.
    waiting("monitoring.py", 45),
    // After generated histories, clients see the same topics and policies in a restored region.
    busy("backup/histories.py", 15),
    // No limit of a tenant binds a backup and every quota comes back.
    waiting("backup/tenant_limits.py", 3),
    // A backup and its restore name the isolation policies and primary regions that they leave out.
    waiting("backup/left_out.py", 4),
    // Many holes in the acknowledgements survive a crash reach another region and are backed up.
    busy("cursors/many_holes.py", 24),
    // Catching up on many partitions reads and holds little more than the backlog.
    busy("cursors/wide_catch_up.py", 7),
    // Backups of three nodes outlast kills trimming and each other.
    busy("backup_faults.py", 16),
    // A standby is backed up and a restore replicates only when asked.
    waiting("backup_regions.py", 9),
    // Backups go to a real S3 server and come back.
    waiting("backup_s3.py", 11),
    // S3 backups retry resume and detect archived pieces.
    waiting("backup/s3_faults.py", 22),
    // Each driver of tiered storage offloads, reads and deletes, and reports wrong credentials.
    busy("offload/drivers.py", 20),
    // A store that throttles, cuts, vanishes or changes objects loses nothing.
    waiting("offload/store_faults.py", 25),
    // Nodes that are killed at each step of an upload lose nothing.
    waiting("offload/killed_uploads.py", 20),
    // A new region attaches the offloaded history of a lost one: ids, schemas, encryption, ownership and damaged objects.
    busy("offload/restore.py", 20),
    // The same from each cloud store, and a long history on three nodes with a killed command.
    busy("offload/restore_stores.py", 25),
    // A history in several stores is restored whole, and a missing store is reported.
    waiting("offload/restore_merged.py", 10),
    // The class `object` is restored from the bucket alone.
    waiting("offload/restore_journals.py", 45),
    // Stale, lost or denied checkpoints and lost journal objects stop that restore until the loss is accepted.
    waiting("offload/restore_losses.py", 75),
    // It also stops, before any change, for damaged objects, open transactions, and a source that has continued.
    waiting("offload/restore_refusals.py", 30),
    // A restored region neither replicates with its former peers nor becomes a second primary.
    waiting("offload/restore_peers.py", 15),
    // Three nodes restore a partitioned topic, which stays usable when the source deletes its objects.
    waiting("offload/restore_drill.py", 12),
    // A backup that fills its disk leaves the earlier ones whole.
    waiting("backup_full_disk.py", 3),
    // `produce` and `consume` continue after an unload, a lost node and a switchover.
    waiting("cli/reconnect.py", 25),
    // AMQP queues count, purge, sort and retry their backlogs, also through kill -9.
    busy("amqp/queues.py", 22),
    // Every admin example runs and an export sets up an empty region.
    busy("admin_verbs.py", 66),
    // The admin API shows several shards as one broker, and usage stays exact when their count changes.
    waiting("shard_admin.py", 8),
    // Nodes with shards are killed under load and return with another count.
    timed("sharding/kills.py", 13),
    // The plain entry format survives kill -9, backup and restore.
    waiting("formats/plain_entries.py", 6),
    // Three nodes are upgraded from the oldest version and rolled back under load.
    timed("upgrade.py", 68),
    // A data directory and a node of a later version are refused by name.
    waiting("too_new.py", 5),
    // Official clients of other languages exchange messages in plaintext and over TLS.
    busy("official_clients.py", 61),
    // Servers are compared with stock clients and half a run gives no figure.
    busy("comparing.py", 116),
];

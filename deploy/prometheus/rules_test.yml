# promtool test rules deploy/prometheus/rules_test.yml
# Tests pair an unhealthy series with a healthy one, and also check that an alert does not fire early.
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: a node that is down for longer than a restart
    interval: 1m
    input_series:
      - {series: 'up{job="broker", instance="a"}', values: 1 0 1 1 0 0 0}
      - {series: 'up{job="broker", instance="b"}', values: 1x20}
      - {series: 'up{job="other", instance="c"}', values: 0x20}
    alert_rule_test:
      - {alertname: MeridianNodeDown, eval_time: 1m}
      - alertname: MeridianNodeDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: broker, instance: a}
            exp_annotations:
              summary: Node a is down or does not respond to scrapes
              remedy: Run `meridian admin cluster status` on another node. Check the log and exit code of this one, and restart it.
      - {alertname: MeridianNotScraped, eval_time: 10m}

  - name: a pod that is no longer a target
    interval: 1m
    input_series:
      - {series: 'up{job="broker", instance="a"}', values: 1x20}
      - {series: 'up{job="broker", instance="gone"}', values: 1 1 stale}
      - {series: 'meridian_members{cluster="east", instance="a"}', values: 3x20}
      - {series: 'meridian_members_up{cluster="east", instance="a"}', values: 3 3 2x18}
      - {series: 'meridian_members{cluster="west", instance="b"}', values: 3x20}
      - {series: 'meridian_members_up{cluster="west", instance="b"}', values: 3 3 2 2 3x16}
    alert_rule_test:
      - {alertname: MeridianNodeDown, eval_time: 7m}
      - {alertname: MeridianMemberMissing, eval_time: 6m}
      - alertname: MeridianMemberMissing
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: 'Unreachable nodes in region east: 1'
              remedy: '`meridian admin cluster status` names them. Start each one, or remove it with `meridian admin cluster remove-node NODE`.'

  - name: a node that is not ready, and one that waits to stop
    interval: 1m
    input_series:
      - {series: 'meridian_node_ready{cluster="east", instance="a"}', values: 1 0x20}
      - {series: 'meridian_node_ready{cluster="east", instance="b"}', values: 1 0x5 1x15}
      - {series: 'meridian_node_awaits_stop{cluster="east", instance="b"}', values: 0 1x20}
    alert_rule_test:
      - {alertname: MeridianNodeNotReady, eval_time: 15m}
      - alertname: MeridianNodeNotReady
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, instance: a}
            exp_annotations:
              summary: Node a is not ready
              remedy: Run `meridian doctor --running`, which gives the cause. A replacement is not ready until it has copied its entries.
      - {alertname: MeridianShutdownWaiting, eval_time: 15m}
      - alertname: MeridianShutdownWaiting
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, instance: b}
            exp_annotations:
              summary: Node b was asked to stop, and its region cannot do without it
              remedy: Its log and `meridian admin cluster can-stop NODE` give the reason. Start or replace the node that is down.

  - name: a scrape job with the wrong name
    interval: 1m
    input_series:
      - {series: 'up{job="meridian", instance="a"}', values: 1x10}
    alert_rule_test:
      - {alertname: MeridianNotScraped, eval_time: 4m}
      - alertname: MeridianNotScraped
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: broker}
            exp_annotations:
              summary: Prometheus scrapes no Meridian node, so no other alert can fire
              remedy: Name the scrape job broker, and validate the file with `promtool check config prometheus.yml`. In Kubernetes, check that Prometheus selects the PodMonitor.

  - name: a volume that fills
    interval: 1m
    input_series:
      - {series: 'meridian_volume_size_bytes{instance="a"}', values: 1e10x20}
      - {series: 'meridian_volume_free_bytes{instance="a"}', values: 1.4e9x11 5e8x8}
      - {series: 'meridian_volume_size_bytes{instance="b"}', values: 1e10x20}
      - {series: 'meridian_volume_free_bytes{instance="b"}', values: 1.6e9x20}
    alert_rule_test:
      - {alertname: MeridianVolumeFilling, eval_time: 9m}
      - alertname: MeridianVolumeFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: Less than 15% is free on the data volume of a
              remedy: Enlarge the volume, or reduce retention or backlog. `meridian admin cluster disks` shows the node's disks, and pulsar_storage_size the largest topics.
      - {alertname: MeridianVolumeFull, eval_time: 12m}
      - alertname: MeridianVolumeFull
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: Less than 512 MiB is free on the data volume of a
              remedy: The node stops storing messages there at 128 MiB. Enlarge the volume, delete a topic, or consume a backlog. `meridian admin cluster disks` shows the node's disks.

  - name: a scraper without credentials
    interval: 1m
    input_series:
      - {series: 'meridian_metrics_tenants_hidden{instance="a"}', values: 1x10}
    alert_rule_test:
      - {alertname: MeridianTenantsHidden, eval_time: 4m}
      - alertname: MeridianTenantsHidden
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: Node a withholds tenant metrics, so alerts on topics and groups cannot fire
              remedy: Give Prometheus a token from `meridian token create --subject ROLE`, and list the role in [auth] metrics_roles.

  - name: a disk that fails
    interval: 1m
    input_series:
      - {series: 'meridian_disk_failed{instance="a", path="/disk1"}', values: 0x10}
      - {series: 'meridian_disk_failed{instance="a", path="/disk2"}', values: 0x4 1x5}
    alert_rule_test:
      - {alertname: MeridianDiskFailed, eval_time: 4m}
      - alertname: MeridianDiskFailed
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, path: /disk2}
            exp_annotations:
              summary: Disk /disk2 of a has failed
              remedy: Get its ID from `meridian admin cluster disks`. Replace it, and restart the node with an empty log directory in its place and --lost-disk ID.

  - name: a metadata store that fills
    interval: 1m
    input_series:
      - {series: 'meridian_metadata_limit_bytes{cluster="east", instance="a"}', values: 1e9x20}
      - {series: 'meridian_metadata_size_bytes{cluster="east", instance="a"}', values: 8.6e8x11 9.9e8x8}
      - {series: 'meridian_metadata_limit_bytes{cluster="west", instance="b"}', values: 1e9x20}
      - {series: 'meridian_metadata_size_bytes{cluster="west", instance="b"}', values: 8.4e8x20}
    alert_rule_test:
      - {alertname: MeridianMetadataFilling, eval_time: 9m}
      - alertname: MeridianMetadataFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: The metadata store of region east is over 85% full
              remedy: Shorten retention, consume backlogs or delete topics. `meridian doctor --running` shows the usage.
      - {alertname: MeridianMetadataFull, eval_time: 12m}
      - alertname: MeridianMetadataFull
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: The metadata store of region east is over 98% full
              remedy: At the limit, publishing and new topics are refused. Shorten retention, consume backlogs or delete topics, and confirm with `meridian doctor --running`.

  - name: a limit that is nearly reached
    interval: 1m
    input_series:
      - {series: 'meridian_limit_used_percent{cluster="east", instance="a", limit="amqp_queues"}', values: 80x20}
      - {series: 'meridian_limit_used_percent{cluster="east", instance="a", limit="revocations"}', values: 79x20}
    alert_rule_test:
      - {alertname: MeridianLimitNear, eval_time: 9m}
      - alertname: MeridianLimitNear
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, limit: amqp_queues}
            exp_annotations:
              summary: Region east has used 80% of the limit amqp_queues
              remedy: Release unused objects, or raise the setting in [limits]. `meridian doctor --running` names the node, and its log names the holder.

  - name: a certificate that has two weeks and five minutes left
    interval: 1m
    input_series:
      - {series: 'meridian_certificate_end_seconds{instance="a", certificate="region"}', values: 1209900x10}
    alert_rule_test:
      - {alertname: MeridianCertificateEnding, eval_time: 5m}
      - alertname: MeridianCertificateEnding
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, certificate: region}
            exp_annotations:
              summary: The region certificate of a expires soon
              remedy: "`meridian doctor --running` shows the expiry. Replace a TLS certificate's files. For the region's certificate, let the nodes read ca-key.pem, or run `meridian identity renew`."

  - name: a certificate for ten years that has half a year and five minutes left
    interval: 1m
    input_series:
      - {series: 'meridian_certificate_start_seconds{instance="a", certificate="region"}', values: -299591700x10}
      - {series: 'meridian_certificate_end_seconds{instance="a", certificate="region"}', values: 15768300x10}
    alert_rule_test:
      - {alertname: MeridianCertificateEnding, eval_time: 5m}
      - alertname: MeridianCertificateEnding
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, certificate: region}
            exp_annotations:
              summary: The region certificate of a expires soon
              remedy: "`meridian doctor --running` shows the expiry. Replace a TLS certificate's files. For the region's certificate, let the nodes read ca-key.pem, or run `meridian identity renew`."

  - name: an unfinished upgrade, but not a region that runs one old version
    interval: 1m
    input_series:
      - {series: 'pulsar_version_info{cluster="east", instance="a", version="1"}', values: 1x400}
      - {series: 'pulsar_version_info{cluster="east", instance="b", version="2"}', values: 1x400}
      - {series: 'pulsar_version_info{cluster="west", instance="c", version="1"}', values: 1x400}
      - {series: 'pulsar_version_info{cluster="west", instance="d", version="1"}', values: 1x400}
    alert_rule_test:
      - {alertname: MeridianVersionsDiffer, eval_time: 5h}
      - alertname: MeridianVersionsDiffer
        eval_time: 6h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: The nodes of region east run 2 different versions
              remedy: '`meridian admin cluster status` shows the versions. Finish the upgrade, or roll it back.'

  - name: audit log events that are dropped once
    interval: 1m
    input_series:
      - {series: 'meridian_audit_dropped_total{instance="a"}', values: 0x4 7x30}
    alert_rule_test:
      - {alertname: MeridianAuditDropping, eval_time: 4m}
      - alertname: MeridianAuditDropping
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: Node a is dropping audit log events
              remedy: Check the audit log's disk for free space and slow writes, for example with `df -h` and `iostat -x 1`.
      - {alertname: MeridianAuditDropping, eval_time: 25m}

  - name: one node has a single slow step, another has many
    interval: 1m
    input_series:
      - {series: 'meridian_slow_steps_total{instance="a"}', values: 0x4 9x30}
      - {series: 'meridian_slow_steps_total{instance="b"}', values: 0x4 1x30}
    alert_rule_test:
      - {alertname: MeridianSlowSteps, eval_time: 4m}
      - alertname: MeridianSlowSteps
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: Requests on a repeatedly block a shard for over 50 ms
              remedy: 'The log names the tenant and topic: `journalctl -u meridian --grep "slow step"`.'
      - {alertname: MeridianSlowSteps, eval_time: 25m}

  - name: under-replicated entries across a leader change
    interval: 1m
    input_series:
      - {series: 'meridian_under_replicated_entries{cluster="east", instance="a"}', values: 40x7 0x12}
      - {series: 'meridian_under_replicated_entries{cluster="east", instance="b"}', values: 0x7 40x12}
      - {series: 'meridian_under_replicated_entries{cluster="west", instance="c"}', values: 9x5 0x14}
      - {series: 'meridian_entries_below_ack_quorum{cluster="east", instance="a"}', values: 0 3 3 0x17}
      - {series: 'meridian_ledgers_without_copies{cluster="east", instance="a"}', values: 0 2 0x18}
      - {series: 'meridian_ledgers_in_limbo{cluster="east", instance="a"}', values: 5x7 0x12}
      - {series: 'meridian_ledgers_in_limbo{cluster="east", instance="b"}', values: 0x7 5x12}
      - {series: 'meridian_failed_repairs_total{cluster="east", instance="a"}', values: 0x2 2x17}
      - {series: 'meridian_failed_repairs_total{cluster="east", instance="b"}', values: 0x9 2x10}
    alert_rule_test:
      - {alertname: MeridianCopiesLacking, eval_time: 14m}
      - alertname: MeridianCopiesLacking
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: 40 entries in region east are under-replicated
              remedy: Run `meridian doctor --running`. Start or replace a missing node, and free space on full disks.
      - {alertname: MeridianSingleCopy, eval_time: 1m}
      - alertname: MeridianSingleCopy
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: 3 entries in region east have fewer replicas than the ack quorum
              remedy: Another failure can lose them. Start the node that `meridian admin cluster status` shows as down, and restart no other.
      - {alertname: MeridianEntriesUnreadable, eval_time: 0m}
      - alertname: MeridianEntriesUnreadable
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: 2 ledgers in region east have entries without a reachable replica
              remedy: Start the nodes that `meridian admin cluster status` shows as down. The metadata leader's log names the ledgers.
      - {alertname: MeridianLedgersInLimbo, eval_time: 14m}
      - alertname: MeridianLedgersInLimbo
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: A node in region east may have lost entries of 5 ledgers, which are not repaired yet
              remedy: Run `meridian doctor --running`, and check that node's disks and the metadata leader's log.
      - {alertname: MeridianRepairsFailing, eval_time: 9m}
      - alertname: MeridianRepairsFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: Re-replication keeps failing in region east
              remedy: Read the reason in the log of the metadata leader, which `meridian admin cluster status` names.

  - name: a backlog near its quota, one without a quota, and a folded namespace, whose sum says nothing of its topics
    interval: 1m
    input_series:
      - {series: 'pulsar_storage_backlog_size{namespace="a/b", topic="near"}', values: 80 81}
      - {series: 'pulsar_storage_backlog_quota_limit{namespace="a/b", topic="near"}', values: 100 100}
      - {series: 'pulsar_storage_backlog_size{namespace="a/b", topic="free"}', values: 900 900}
      - {series: 'pulsar_storage_backlog_quota_limit{namespace="a/b", topic="free"}', values: -1 0}
      - {series: 'pulsar_storage_backlog_size{namespace="a/folded"}', values: 900 900}
      - {series: 'pulsar_storage_backlog_quota_limit{namespace="a/folded"}', values: 100 100}
    alert_rule_test:
      - {alertname: MeridianBacklogNearQuota, eval_time: 0m}
      - alertname: MeridianBacklogNearQuota
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: a/b, topic: near}
            exp_annotations:
              summary: Topic near has used over 80% of its backlog quota
              remedy: "At the quota, publishing is refused or messages are dropped. Find the subscription with the largest backlog: `meridian admin topics stats 'near'`."

  - name: blocked subscriptions, also in a folded namespace
    interval: 1m
    input_series:
      - {series: 'pulsar_subscription_blocked_on_unacked_messages{namespace="a/b", topic="t", subscription="s"}', values: 1x9}
      - {series: 'pulsar_subscription_blocked_on_unacked_messages{namespace="a/b", topic="t", subscription="well"}', values: 0x9}
      - {series: 'pulsar_subscription_blocked_on_unacked_messages{namespace="a/folded"}', values: 1x9}
    alert_rule_test:
      - {alertname: MeridianSubscriptionBlocked, eval_time: 4m}
      - alertname: MeridianSubscriptionBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: a/b, topic: t, subscription: s}
            exp_annotations:
              summary: Delivery to s of t is blocked by unacknowledged messages
              remedy: Find it with `meridian group list a/b`. Fix or restart the consumers that do not acknowledge.
          - exp_labels: {severity: warning, namespace: a/folded}
            exp_annotations:
              summary: Delivery to a subscription of a/folded is blocked by unacknowledged messages
              remedy: Find it with `meridian group list a/folded`. Fix or restart the consumers that do not acknowledge.

  - name: a transaction that stays open alerts, a series of short ones does not
    interval: 1m
    input_series:
      - {series: 'meridian_txn_oldest_age_seconds{cluster="east", coordinator_id="0"}', values: 0+60x20}
      - {series: 'meridian_txn_oldest_age_seconds{cluster="west", coordinator_id="0"}', values: 60x20}
    alert_rule_test:
      - {alertname: MeridianTransactionOpen, eval_time: 15m}
      - alertname: MeridianTransactionOpen
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: A transaction in region east has been open for 960 s and blocks the consumers of its topics
              remedy: Find it with `meridian admin transactions list`. Abort it if its client is gone. If it is committing or aborting, check that its topics are available.

  - name: offloading that keeps failing alerts, a short outage of the store does not
    interval: 1m
    input_series:
      - {series: 'meridian_offload_failing_topics{cluster="east", instance="a"}', values: 2x20}
      - {series: 'meridian_offload_failing_topics{cluster="east", instance="b"}', values: 1x20}
      - {series: 'meridian_offload_failing_topics{cluster="west", instance="c"}', values: 5x10 0x10}
    alert_rule_test:
      - {alertname: MeridianOffloadFailing, eval_time: 14m}
      - alertname: MeridianOffloadFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: Offloading fails for 3 topics in region east, so their data stays on disk
              remedy: brk_ledgeroffloader_offload_error shows the topics, and `meridian admin topics offload-status TOPIC` gives the cause.

  - name: topics that keep waiting for the object store alert
    interval: 1m
    input_series:
      - {series: 'meridian_journal_stalled_topics{cluster="east", instance="a"}', values: 2x5}
      - {series: 'meridian_journal_stalled_topics{cluster="west", instance="b"}', values: 1 0x4}
    alert_rule_test:
      - {alertname: MeridianObjectWritesStalled, eval_time: 0m}
      - alertname: MeridianObjectWritesStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: 2 topics in region east refuse messages until the object store responds
              remedy: Run `meridian doctor --running`, which checks the object store from each node.

  - name: failing checkpoints alert after five minutes
    interval: 1m
    input_series:
      - {series: 'meridian_offload_checkpoints_failing{cluster="east", instance="a"}', values: 1x6}
      - {series: 'meridian_offload_checkpoints_failing{cluster="west", instance="b"}', values: 0x6}
    alert_rule_test:
      - {alertname: MeridianCheckpointsFailing, eval_time: 4m}
      - alertname: MeridianCheckpointsFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: Region east cannot save its metadata in the bucket, so a restore from the bucket may be incomplete
              remedy: Run `meridian doctor --running`, which gives the cause. The nodes need access to .metadata/ in the region's directory.

  - name: a lost journal object alerts at once
    interval: 1m
    input_series:
      - {series: 'meridian_journal_damaged{cluster="east", instance="a"}', values: 0 1 1}
      - {series: 'meridian_journal_damaged{cluster="west", instance="b"}', values: 0x2}
    alert_rule_test:
      - {alertname: MeridianJournalDamaged, eval_time: 0m}
      - alertname: MeridianJournalDamaged
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: Journal objects of region east are missing or corrupt, so messages cannot be read
              remedy: Run `meridian doctor --running`. Restore the objects that the log names from the bucket's versions.

  - name: a damaged topic alerts at once
    interval: 1m
    input_series:
      - {series: 'meridian_broker_topics_damaged{cluster="east", instance="a"}', values: 0 2 2}
      - {series: 'meridian_broker_topics_damaged{cluster="west", instance="b"}', values: 0x2}
    alert_rule_test:
      - {alertname: MeridianTopicDamaged, eval_time: 0m}
      - alertname: MeridianTopicDamaged
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations:
              summary: 2 topics in region east have lost data, so their readers wait
              remedy: Run `meridian doctor --running`. Restore the data, or give it up with `meridian admin topics recover`.

  - name: suspended deletion alerts, the check after a start does not
    interval: 1m
    input_series:
      - {series: 'meridian_offload_deletion_suspended{cluster="east", instance="a"}', values: 1x9}
      - {series: 'meridian_offload_deletion_suspended{cluster="west", instance="b"}', values: 1 0x8}
    alert_rule_test:
      - {alertname: MeridianOffloadDeletionSuspended, eval_time: 4m}
      - alertname: MeridianOffloadDeletionSuspended
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: Region east deletes no offloaded objects, because it cannot confirm that it alone owns them
              remedy: Run `meridian doctor --running`, and read the cause in the metadata leader's log. A copy of the region's data directory may use the same bucket.

  - name: held late messages are counted over a namespace's topics
    interval: 1m
    input_series:
      - {series: 'meridian_late_messages_held{cluster="east", namespace="acme/orders", topic="a"}', values: 2x9}
      - {series: 'meridian_late_messages_held{cluster="east", namespace="acme/orders", topic="b"}', values: 3x9}
    alert_rule_test:
      - {alertname: MeridianLateMessagesHeld, eval_time: 4m}
      - alertname: MeridianLateMessagesHeld
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: acme/orders}
            exp_annotations:
              summary: Region east holds 5 late messages of acme/orders that no consumer has received
              remedy: '`meridian geo late list --namespace acme/orders` says why. Publish or drop them with the same command.'

  - name: a standby is not ready if any node knows of an obstacle
    interval: 1m
    input_series:
      - {series: 'meridian_standby_ready{cluster="east", namespace="a/b", remote_cluster="west", instance="1"}', values: 1x9}
      - {series: 'meridian_standby_ready{cluster="east", namespace="a/b", remote_cluster="west", instance="2"}', values: 0x9}
      - {series: 'meridian_standby_ready{cluster="east", namespace="a/b", remote_cluster="north", instance="2"}', values: 1x9}
    alert_rule_test:
      - {alertname: MeridianStandbyNotReady, eval_time: 4m}
      - alertname: MeridianStandbyNotReady
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, remote_cluster: west}
            exp_annotations:
              summary: Standby region west is not ready to take over a/b from east
              remedy: '`meridian geo check --to west --namespace a/b` prints each obstacle and its remedy.'

  - name: a primary that stays silent or fenced, but not one that is replaced or gets its lease back
    interval: 1m
    input_series:
      - {series: 'meridian_failover_blocked{cluster="west", namespace="a/b", instance="west-0"}', values: 0 1x8}
      - {series: 'meridian_failover_blocked{cluster="west", namespace="a/b", instance="west-1"}', values: 0x9}
      - {series: 'meridian_failover_blocked{cluster="west", namespace="a/brief", instance="west-0"}', values: 0 1 0x7}
      - {series: 'meridian_failover_fenced{cluster="east", namespace="a/b", instance="east-0"}', values: 0 1x8}
      - {series: 'meridian_failover_fenced{cluster="east", namespace="a/c", instance="east-0"}', values: 0 1x8}
      - {series: 'meridian_failover_fenced{cluster="east", namespace="a/b", instance="east-1"}', values: 0 1 0x7}
    alert_rule_test:
      - {alertname: MeridianFailoverBlocked, eval_time: 1m}
      - alertname: MeridianFailoverBlocked
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: west, namespace: a/b}
            exp_annotations:
              summary: Standby region west cannot reach the primary of a/b, and automatic failover is blocked
              remedy: The standby's log gives the reason. If the primary still serves, repair the link. If it is lost, run `meridian geo failover --to west --namespace a/b`, which can lose unreplicated messages.
      - {alertname: MeridianNodeFenced, eval_time: 1m}
      - alertname: MeridianNodeFenced
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east, instance: east-0}
            exp_annotations:
              summary: Node east-0 has lost its lease for 2 namespaces and does not serve them
              remedy: Check whether a standby has taken over, and restore the links that `meridian geo status` reports in east. Use `meridian geo pause-failover --force` only if no standby can take over.

  - name: standbys and voters that a failover would lack, unless it is paused
    interval: 1m
    input_series:
      - {series: 'meridian_failover_eligible_standbys{cluster="east", namespace="a/b"}', values: 0x9}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/b"}', values: 0x9}
      - {series: 'meridian_failover_eligible_standbys{cluster="east", namespace="a/paused"}', values: 0x9}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/paused"}', values: 1x9}
      - {series: 'meridian_failover_eligible_standbys{cluster="east", namespace="a/ready"}', values: 1x9}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/ready"}', values: 0x9}
      - {series: 'meridian_failover_rehearsal_failed{cluster="east", namespace="a/b"}', values: 1x9}
      - {series: 'meridian_failover_rehearsal_failed{cluster="east", namespace="a/ready"}', values: 1 1 0x7}
      - {series: 'meridian_failover_barred_standbys{cluster="east", namespace="a/b"}', values: 1x9}
      - {series: 'meridian_failover_barred_standbys{cluster="east", namespace="a/ready"}', values: 1 1 0x7}
      - {series: 'meridian_failover_voter_connected{cluster="east", voter="witness", instance="east-0"}', values: 0x9}
      - {series: 'meridian_failover_voter_connected{cluster="east", voter="witness", instance="east-1"}', values: 0x9}
      - {series: 'meridian_failover_voter_connected{cluster="east", voter="west", instance="east-0"}', values: 1x9}
      - {series: 'meridian_failover_voter_connected{cluster="east", voter="west", instance="east-1"}', values: 0x9}
    alert_rule_test:
      - {alertname: MeridianNoEligibleStandby, eval_time: 4m}
      - alertname: MeridianNoEligibleStandby
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: Namespace a/b has no standby that is eligible for automatic failover
              remedy: '`meridian geo status --namespace a/b` in the primary region gives the reason for each standby.'
      - {alertname: MeridianFailoverRehearsalFailed, eval_time: 4m}
      - alertname: MeridianFailoverRehearsalFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: A standby of a/b would get no majority in an election
              remedy: '`meridian geo status --namespace a/b` names the voters. Start them, and connect them to the standby.'
      - {alertname: MeridianStandbyBarred, eval_time: 4m}
      - alertname: MeridianStandbyBarred
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: 'Standbys of a/b that are barred from election: 1'
              remedy: Receipts do not wait for them, even with sync durability. Start or reconnect those that `meridian geo status --namespace a/b` names; they become eligible when they have caught up.
      - {alertname: MeridianVoterDisconnected, eval_time: 4m}
      - alertname: MeridianVoterDisconnected
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, voter: witness}
            exp_annotations:
              summary: Region east is disconnected from the failover voter witness
              remedy: With three voters, one more failure makes the namespaces unavailable. `meridian geo status` gives the cause. Start the voter, or open its UDP port. Add a witness again if it has lost its data.

  - name: an election is reported for 15 minutes
    interval: 1m
    input_series:
      - {series: 'meridian_failover_last_election_timestamp_seconds{cluster="west", namespace="a/b"}', values: 0 0 120x20}
      - {series: 'meridian_failover_last_election_timestamp_seconds{cluster="west", namespace="a/never"}', values: 0x22}
    alert_rule_test:
      - {alertname: MeridianStandbyElected, eval_time: 1m}
      - {alertname: MeridianStandbyElected, eval_time: 17m}
      - alertname: MeridianStandbyElected
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: info, cluster: west, namespace: a/b}
            exp_annotations:
              summary: Namespace a/b has failed over automatically
              remedy: '`meridian geo status --namespace a/b` shows the votes. Repair the former primary region; failback is manual.'

  - name: a region that is cut off gives one alert of each kind, however many topics there are
    interval: 1m
    input_series:
      - {series: 'pulsar_replication_connected_count{cluster="east", remote_cluster="west", topic="t"}', values: 0x9}
      - {series: 'pulsar_replication_connected_count{cluster="east", remote_cluster="west", topic="u"}', values: 0x9}
      - {series: 'pulsar_replication_connected_count{cluster="east", remote_cluster="north", topic="t"}', values: 1x9}
      - {series: 'meridian_replication_lag_seconds{cluster="east", remote_cluster="west", tenant="a"}', values: 0+60x9}
      - {series: 'meridian_replication_lag_seconds{cluster="east", remote_cluster="west", tenant="a", topic="t"}', values: 0+60x9}
      - {series: 'meridian_replication_lag_seconds{cluster="east", remote_cluster="north", tenant="a"}', values: 60x9}
      - {series: 'meridian_publishing_held{cluster="east", namespace="a/b", topic="t"}', values: 1x9}
      - {series: 'meridian_publishing_held{cluster="east", namespace="a/b", topic="u"}', values: 0x9}
    alert_rule_test:
      - {alertname: MeridianReplicationDisconnected, eval_time: 4m}
      - alertname: MeridianReplicationDisconnected
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east, remote_cluster: west}
            exp_annotations:
              summary: Replication from east to west is disconnected
              remedy: Run `meridian geo status` in east for the cause and its remedy.
      - {alertname: MeridianReplicationLagging, eval_time: 6m}
      - alertname: MeridianReplicationLagging
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, remote_cluster: west}
            exp_annotations:
              summary: Replication from east to west lags by 420 s
              remedy: A failover would lack these messages. `meridian geo status` in east shows which topics lag and why.
      - {alertname: MeridianPublishingHeld, eval_time: 0m}
      - alertname: MeridianPublishingHeld
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east, namespace: a/b, topic: t}
            exp_annotations:
              summary: Producers of t are waiting for another region to acknowledge
              remedy: The geoDurability policy requires it. Restore the region or link that `meridian geo status` reports.
  - name: a Kafka group that has lag and makes no progress
    interval: 1m
    input_series:
      - {series: 'meridian_kafka_group_lag{cluster="east", namespace="a/b", topic="t", group="stuck"}', values: 7x20}
      - {series: 'meridian_kafka_group_committed_offset{cluster="east", namespace="a/b", topic="t", group="stuck"}', values: 3x20}
      - {series: 'meridian_kafka_group_lag{cluster="east", namespace="a/b", topic="t", group="busy"}', values: 7x20}
      - {series: 'meridian_kafka_group_committed_offset{cluster="east", namespace="a/b", topic="t", group="busy"}', values: 3+1x20}
      - {series: 'meridian_kafka_group_lag{cluster="east", namespace="a/b", topic="t", group="idle"}', values: 0x20}
      - {series: 'meridian_kafka_group_committed_offset{cluster="east", namespace="a/b", topic="t", group="idle"}', values: 3x20}
    alert_rule_test:
      - {alertname: MeridianKafkaGroupStalled, eval_time: 14m}
      - alertname: MeridianKafkaGroupStalled
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: stuck}
            exp_annotations:
              summary: Kafka group stuck has stopped committing offsets on t, with a lag of 7
              remedy: Run `meridian group describe 'stuck' --namespace a/b`. Delete the group if it is unused.
  - name: MQTT messages that are dropped, and AMQP dead letters that are stranded
    interval: 1m
    input_series:
      - {series: 'meridian_mqtt_dropped_total{cluster="east", namespace="a/b"}', values: 0x5 3x10}
      - {series: 'meridian_mqtt_retained_dropped_total{cluster="east", namespace="a/b"}', values: 0x5 3x10}
      - {series: 'meridian_amqp_dead_letters_stranded{cluster="east", namespace="a/b"}', values: 0x5 3x10}
    alert_rule_test:
      - {alertname: MeridianMqttMessagesDropped, eval_time: 5m}
      - alertname: MeridianMqttMessagesDropped
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: MQTT messages in a/b are dropped because session queues are full
              remedy: Find the offline or slow subscribers with `meridian admin mqtt sessions a/b`. Delete abandoned sessions, or give them an expiry.
      - {alertname: MeridianMqttRetainedFull, eval_time: 5m}
      - alertname: MeridianMqttRetainedFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: Namespace a/b has reached its limit of retained MQTT messages
              remedy: Delete unused ones with `meridian admin mqtt delete-retained a/b --filter FILTER`.
      - {alertname: MeridianAmqpDeadLettersStranded, eval_time: 5m}
      - alertname: MeridianAmqpDeadLettersStranded
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: AMQP dead letters in a/b cannot be forwarded
              remedy: Their target refuses them. `meridian explain queue a/b QUEUE` gives the error.
  - name: functions that are down or keep failing, but not one that restarts or fails once
    interval: 1m
    input_series:
      - {series: 'up{job="functions", instance="east-0"}', values: 1x20}
      - {series: 'up{job="functions", instance="west-0"}', values: 0x20}
      - {series: 'meridian_function_up{cluster="east", fqfn="a/b/f", instance_id="0"}', values: 1 0 1x18}
      - {series: 'meridian_function_up{cluster="east", fqfn="a/b/f", instance_id="1"}', values: 0x20}
      - {series: 'pulsar_function_user_exceptions_total{cluster="east", fqfn="a/b/f"}', values: 0+1x20}
      - {series: 'pulsar_function_system_exceptions_total{cluster="east", fqfn="a/b/f"}', values: 0x20}
      - {series: 'pulsar_function_user_exceptions_total{cluster="east", fqfn="a/b/once"}', values: 0 1x19}
      - {series: 'pulsar_function_system_exceptions_total{cluster="east", fqfn="a/b/once"}', values: 0x20}
    alert_rule_test:
      - {alertname: MeridianWorkersDown, eval_time: 4m}
      - alertname: MeridianWorkersDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: functions, instance: west-0}
            exp_annotations:
              summary: No function worker responds through west-0, so alerts on functions, connectors and tables cannot fire
              remedy: Run `meridian admin functions-worker get-cluster`. Check the log of the worker, or of the server that starts it.
      - {alertname: MeridianFunctionDown, eval_time: 4m}
      - alertname: MeridianFunctionDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/f, instance_id: "1"}
            exp_annotations:
              summary: Instance 1 of function a/b/f is not running
              remedy: "`meridian admin functions status --fqfn 'a/b/f'` gives the reason."
      - {alertname: MeridianFunctionFailing, eval_time: 10m}
      - alertname: MeridianFunctionFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/f}
            exp_annotations:
              summary: Function a/b/f keeps failing to process messages
              remedy: "`meridian admin functions status --fqfn 'a/b/f'` lists the latest errors. Fix the code, or set a retry limit and a dead-letter topic."
  - name: a function whose owner is denied
    interval: 1m
    input_series:
      - {series: 'meridian_function_owner_denied{cluster="east", fqfn="a/b/f"}', values: 0 1x5}
      - {series: 'meridian_function_owner_denied{cluster="east", fqfn="a/b/allowed"}', values: 0x6}
    alert_rule_test:
      - {alertname: MeridianFunctionOwnerDenied, eval_time: 1m}
      - alertname: MeridianFunctionOwnerDenied
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/f}
            exp_annotations:
              summary: The owner of a/b/f has lost its permission in region east
              remedy: Read ownerError in `meridian admin functions status --fqfn 'a/b/f'`, or in the status of the source or sink. Review it, then update or delete it.
  - name: files of deleted tables
    interval: 1m
    input_series:
      - {series: 'meridian_deleted_tables_overdue{cluster="east", instance="a"}', values: 0 2x9}
    alert_rule_test:
      - {alertname: MeridianDeletedTablesRemain, eval_time: 4m}
      - alertname: MeridianDeletedTablesRemain
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: Tables of deleted namespaces in region east still have files after 30 minutes
              remedy: Run `meridian doctor --running`. Start a worker, and delete a replicated namespace in each of its regions.
  - name: connectors and tables that fail, but not those that restart
    interval: 1m
    input_series:
      - {series: 'meridian_connector_up{cluster="east", fqfn="a/b/c"}', values: 0x70}
      - {series: 'meridian_connector_up{cluster="east", fqfn="a/b/once"}', values: 1 0 1x68}
      - {series: 'meridian_connector_dead_letters_total{cluster="east", fqfn="a/b/c"}', values: 0x55 1x14}
      - {series: 'meridian_table_up{cluster="east", topic="a/b/c"}', values: 0x70}
      - {series: 'meridian_table_maintenance_up{cluster="east", topic="a/b/c"}', values: 0x70}
    alert_rule_test:
      - {alertname: MeridianConnectorDown, eval_time: 9m}
      - alertname: MeridianConnectorDown
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/c}
            exp_annotations:
              summary: Connector a/b/c is not running
              remedy: Its backlog, or its database's log, grows. `meridian admin sources status --fqfn 'a/b/c'` gives the reason; for a sink, replace sources with sinks.
      - {alertname: MeridianConnectorDeadLetters, eval_time: 9m}
      - alertname: MeridianConnectorDeadLetters
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/c}
            exp_annotations:
              summary: Connector a/b/c sends records to its dead-letter topic
              remedy: Read them with `meridian consume DEAD_LETTER_TOPIC --from earliest --non-durable -o json`. The property CONNECTOR_ERROR has the cause.
      - {alertname: MeridianTableDown, eval_time: 9m}
      - alertname: MeridianTableDown
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, topic: a/b/c}
            exp_annotations:
              summary: Writes to the table of a/b/c fail
              remedy: The topic retains the messages meanwhile. `meridian admin topics table-status 'a/b/c'` gives the reason.
      - {alertname: MeridianTableMaintenanceFailing, eval_time: 9m}
      - alertname: MeridianTableMaintenanceFailing
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, topic: a/b/c}
            exp_annotations:
              summary: File compaction or snapshot expiry fails for the table of a/b/c
              remedy: Run `meridian admin topics table-status 'a/b/c'`, and check that the worker may list and delete files.

  - name: stuck groups of every kind, with one alert for a subscription on two nodes
    interval: 1m
    input_series:
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="billing", kind="subscription", instance="a"}', values: 7x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="billing", kind="subscription", instance="a"}', values: 0+60x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="billing", kind="subscription", instance="a"}', values: 1x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="billing", kind="subscription", instance="b"}', values: 2x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="billing", kind="subscription", instance="b"}', values: 1x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="billing", kind="subscription", instance="b"}', values: 1x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="it''s; id", kind="kafka"}', values: 0+10x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="it''s; id", kind="kafka"}', values: 0+60x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="it''s; id", kind="kafka"}', values: 0x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="invoices", kind="queue"}', values: 120x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="invoices", kind="queue"}', values: 0+60x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="invoices", kind="queue"}', values: 0x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="connected", kind="mqtt"}', values: 3x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="connected", kind="mqtt"}', values: 0+60x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="connected", kind="mqtt"}', values: 1x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="$share/g/f", kind="mqtt"}', values: 4x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="$share/g/f", kind="mqtt"}', values: 0+60x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="$share/g/f", kind="mqtt"}', values: 0x20}
    alert_rule_test:
      - {alertname: MeridianGroupStuck, eval_time: 14m}
      - alertname: MeridianGroupStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: billing, kind: subscription}
            exp_annotations:
              summary: Group billing (subscription) is stuck on t, with a lag of 9 messages
              remedy: Run `meridian group describe 'billing' --namespace a/b` for the cause. Delete the group if it is unused.
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: "it's; id", kind: kafka}
            exp_annotations:
              summary: Group it's; id (kafka) is stuck on t, with a lag of 150 messages
              remedy: Run `meridian group describe 'it'\''s; id' --namespace a/b` for the cause. Delete the group if it is unused.
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: invoices, kind: queue}
            exp_annotations:
              summary: Group invoices (queue) is stuck on t, with a lag of 120 messages
              remedy: Run `meridian group describe 'invoices' --namespace a/b` for the cause. Delete the group if it is unused.
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: connected, kind: mqtt}
            exp_annotations:
              summary: Group connected (mqtt) is stuck on t, with a lag of 3 messages
              remedy: Run `meridian group describe 'connected' --namespace a/b` for the cause. Delete the group if it is unused.
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: $share/g/f, kind: mqtt}
            exp_annotations:
              summary: Group $share/g/f (mqtt) is stuck on t, with a lag of 4 messages
              remedy: Run `meridian group describe '$share/g/f' --namespace a/b` for the cause. Delete the group if it is unused.

  - name: groups that are not stuck
    interval: 1m
    input_series:
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="offline", kind="mqtt"}', values: 3x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="offline", kind="mqtt"}', values: 0+60x20}
      - {series: 'meridian_group_consumers{cluster="east", namespace="a/b", topic="t", group="offline", kind="mqtt"}', values: 0x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="idle", kind="queue"}', values: 0x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="idle", kind="queue"}', values: 0x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="draining-a-burst", kind="kafka"}', values: 1000000-1000x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="draining-a-burst", kind="kafka"}', values: 3600+60x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="an-hour-behind", kind="kafka"}', values: 1000000+10x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="an-hour-behind", kind="kafka"}', values: 3600+1x20}
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="restarted", kind="subscription"}', values: 0+10x13 0x6}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="restarted", kind="subscription"}', values: 0+60x13 0x6}
    alert_rule_test:
      - {alertname: MeridianGroupStuck, eval_time: 15m}
      - {alertname: MeridianGroupStuck, eval_time: 20m}

  - name: a stuck group alerts only in the primary region, even if a former primary still names that as its standby
    interval: 1m
    input_series:
      - {series: 'meridian_group_lag_messages{cluster="east", namespace="a/b", topic="t", group="g", kind="subscription"}', values: 7x20}
      - {series: 'meridian_group_lag_seconds{cluster="east", namespace="a/b", topic="t", group="g", kind="subscription"}', values: 0+60x20}
      - {series: 'meridian_group_lag_messages{cluster="west", namespace="a/b", topic="t", group="g", kind="subscription"}', values: 7x20}
      - {series: 'meridian_group_lag_seconds{cluster="west", namespace="a/b", topic="t", group="g", kind="subscription"}', values: 0+60x20}
      - {series: 'meridian_group_lag_messages{cluster="west", namespace="a/primary-not-scraped", topic="t", group="g", kind="subscription"}', values: 7x20}
      - {series: 'meridian_group_lag_seconds{cluster="west", namespace="a/primary-not-scraped", topic="t", group="g", kind="subscription"}', values: 0+60x20}
      - {series: 'meridian_group_lag_messages{cluster="west", namespace="a/moved", topic="t", group="g", kind="subscription"}', values: 7x20}
      - {series: 'meridian_group_lag_seconds{cluster="west", namespace="a/moved", topic="t", group="g", kind="subscription"}', values: 0+60x20}
      - {series: 'meridian_standby_ready{cluster="east", namespace="a/b", remote_cluster="west"}', values: 1x20}
      - {series: 'meridian_failover_paused{cluster="west", namespace="a/primary-not-scraped"}', values: 0x20}
      - {series: 'meridian_standby_ready{cluster="east", namespace="a/moved", remote_cluster="west"}', values: 0x20}
      - {series: 'meridian_standby_ready{cluster="west", namespace="a/moved", remote_cluster="east"}', values: 0x20}
    alert_rule_test:
      - alertname: MeridianGroupStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, topic: t, group: g, kind: subscription}
            exp_annotations:
              summary: Group g (subscription) is stuck on t, with a lag of 7 messages
              remedy: Run `meridian group describe 'g' --namespace a/b` for the cause. Delete the group if it is unused.
          - exp_labels: {severity: warning, cluster: west, namespace: a/moved, topic: t, group: g, kind: subscription}
            exp_annotations:
              summary: Group g (subscription) is stuck on t, with a lag of 7 messages
              remedy: Run `meridian group describe 'g' --namespace a/moved` for the cause. Delete the group if it is unused.

  - name: group lag that stays unknown, but not during a restart
    interval: 1m
    input_series:
      - {series: 'meridian_metrics_groups_unavailable{instance="a"}', values: 2x20}
      - {series: 'meridian_metrics_groups_unavailable{instance="b"}', values: 2x3 0x16}
    alert_rule_test:
      - {alertname: MeridianGroupLagUnavailable, eval_time: 14m}
      - alertname: MeridianGroupLagUnavailable
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: Node a cannot measure the lag of some groups, so they may be stuck without an alert
              remedy: A coordinator, service or partition does not respond. Run `meridian doctor --running`.

  - name: a rebalance that does not end, but not a short one
    interval: 1m
    input_series:
      - {series: 'meridian_kafka_group_rebalancing{cluster="east", namespace="a/b", group="g"}', values: 1x20}
      - {series: 'meridian_kafka_group_rebalancing{cluster="east", namespace="a/b", group="h"}', values: 1x5 0x14}
    alert_rule_test:
      - {alertname: MeridianKafkaGroupRebalancing, eval_time: 9m}
      - alertname: MeridianKafkaGroupRebalancing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b, group: g}
            exp_annotations:
              summary: Kafka group g in a/b has been rebalancing for 10 minutes
              remedy: "`meridian group describe 'g' --namespace a/b` names the members that it waits for."

  - name: a shard that stays saturated, but not during a burst
    interval: 1m
    input_series:
      - {series: 'meridian_shard_saturated{instance="a", shard="0"}', values: 1x20}
      - {series: 'meridian_shard_saturated{instance="a", shard="1"}', values: 1x5 0x14}
    alert_rule_test:
      - {alertname: MeridianShardSaturated, eval_time: 14m}
      - alertname: MeridianShardSaturated
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, shard: "0"}
            exp_annotations:
              summary: Shard 0 of a is saturated while cores are idle
              remedy: '`meridian doctor --running` names the remedy, such as more shards, bundles or partitions.'

  - name: memory pressure that lasts, but not a spike
    interval: 1m
    input_series:
      - {series: 'meridian_memory_pressure{instance="a"}', values: 1x5 2x14}
      - {series: 'meridian_memory_pressure{instance="b"}', values: 2x2 0x17}
    alert_rule_test:
      - {alertname: MeridianMemoryPressure, eval_time: 9m}
      - alertname: MeridianMemoryPressure
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: Node a is near its memory limit and applies backpressure
              remedy: Run `meridian doctor --running`. Add memory or nodes, or limit the tenant with the largest meridian_tenant_memory_bytes.

  - name: transactions that keep timing out, but not a single one
    interval: 1m
    input_series:
      - {series: 'pulsar_txn_timeout_total{cluster="east"}', values: 0+1x20}
      - {series: 'pulsar_txn_timeout_total{cluster="west"}', values: 0 1x19}
    alert_rule_test:
      - {alertname: MeridianTransactionsTimingOut, eval_time: 15m}
      - alertname: MeridianTransactionsTimingOut
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations:
              summary: Transactions in region east keep timing out
              remedy: Find the slow ones with `meridian admin transactions list`. Fix their clients, or raise their transaction timeout.

  - name: a failover that stays paused, but not for maintenance
    interval: 1m
    input_series:
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/b"}', values: 1x400}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/c"}', values: 1x120 0x279}
    alert_rule_test:
      - {alertname: MeridianFailoverPaused, eval_time: 5h}
      - alertname: MeridianFailoverPaused
        eval_time: 6h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: Automatic failover of a/b has been paused for 6 hours
              remedy: When the maintenance is over, run `meridian geo resume-failover --namespace a/b`.

  - name: MQTT delivery that keeps waiting for memory
    interval: 1m
    input_series:
      - {series: 'meridian_mqtt_awaits_memory{cluster="east", namespace="a/b"}', values: 1x10}
      - {series: 'meridian_mqtt_awaits_memory{cluster="east", namespace="a/c"}', values: 1 0x9}
    alert_rule_test:
      - {alertname: MeridianMqttMemoryLimit, eval_time: 4m}
      - alertname: MeridianMqttMemoryLimit
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: MQTT delivery in a/b is paused because the tenant is over its memory limit
              remedy: "`meridian admin mqtt stats a/b` shows the memory in use. Delete abandoned sessions, or raise the tenant's memory quota."

  - name: AMQP messages that keep being refused, but not a single one
    interval: 1m
    input_series:
      - {series: 'meridian_amqp_refused_total{cluster="east", namespace="a/b"}', values: 0+5x20}
      - {series: 'meridian_amqp_refused_total{cluster="east", namespace="a/c"}', values: 0 1x19}
    alert_rule_test:
      - {alertname: MeridianAmqpPublishesRefused, eval_time: 10m}
      - alertname: MeridianAmqpPublishesRefused
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations:
              summary: AMQP messages in a/b keep being refused by a queue or topic
              remedy: Look for a full queue with `meridian admin amqp queues a/b`, and for an exceeded quota with `meridian explain throttle TENANT`.

  - name: a function in a crash loop, but not one that restarts once
    interval: 1m
    input_series:
      - {series: 'meridian_function_restarts_total{cluster="east", fqfn="a/b/f"}', values: 0+1x10}
      - {series: 'meridian_function_restarts_total{cluster="east", fqfn="a/b/once"}', values: 0 1x9}
    alert_rule_test:
      - {alertname: MeridianFunctionRestarting, eval_time: 2m}
      - alertname: MeridianFunctionRestarting
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/f}
            exp_annotations:
              summary: Function a/b/f keeps restarting
              remedy: "`meridian admin functions logs --fqfn 'a/b/f'` shows why it fails."

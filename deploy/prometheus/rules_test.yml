# promtool test rules deploy/prometheus/rules_test.yml
# Beside each series that is wrong stands one that is well, and alerts are looked at before their time as well.
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: a node that is away for longer than a restart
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
            exp_annotations: {summary: a gives no metrics}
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
            exp_annotations: {summary: 1 of the nodes of east cannot be reached}

  - name: a job of another name
    interval: 1m
    input_series:
      - {series: 'up{job="meridian", instance="a"}', values: 1x10}
    alert_rule_test:
      - {alertname: MeridianNotScraped, eval_time: 4m}
      - alertname: MeridianNotScraped
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: broker}
            exp_annotations: {summary: Prometheus knows no node}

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
            exp_annotations: {summary: the data volume of a has less than 15 % free}
      - {alertname: MeridianVolumeFull, eval_time: 12m}
      - alertname: MeridianVolumeFull
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: the data volume of a has less than 512 MiB free}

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
            exp_annotations: {summary: Prometheus may not read the series of tenants on a}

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
            exp_annotations: {summary: the disk at /disk2 of a has failed}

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
            exp_annotations: {summary: the metadata store of east is more than 85 % full}
      - {alertname: MeridianMetadataFull, eval_time: 12m}
      - alertname: MeridianMetadataFull
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations: {summary: the metadata store of east is more than 98 % full}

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
            exp_annotations: {summary: the region certificate of a ends within two weeks}

  - name: an upgrade that is left half done, beside a region that is behind as a whole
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
            exp_annotations: {summary: the nodes of east run 2 versions}

  - name: lines of the audit log that are dropped once
    interval: 1m
    input_series:
      - {series: 'meridian_audit_dropped_total{instance="a"}', values: 0x4 7x30}
    alert_rule_test:
      - {alertname: MeridianAuditDropping, eval_time: 4m}
      - alertname: MeridianAuditDropping
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: a drops lines of its audit log}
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
            exp_annotations: {summary: slow steps on the node thread of a delay all tenants}
      - {alertname: MeridianSlowSteps, eval_time: 25m}

  - name: copies lack while the lead goes from one node to another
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
            exp_annotations: {summary: 40 entries of east lack copies}
      - {alertname: MeridianSingleCopy, eval_time: 1m}
      - alertname: MeridianSingleCopy
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations: {summary: 3 entries of east have fewer copies than a receipt needs}
      - {alertname: MeridianEntriesUnreadable, eval_time: 0m}
      - alertname: MeridianEntriesUnreadable
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations: {summary: 2 ledgers of east have entries without any copy in reach}
      - {alertname: MeridianLedgersInLimbo, eval_time: 14m}
      - alertname: MeridianLedgersInLimbo
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations: {summary: a node of east may have lost entries of 5 ledgers}
      - {alertname: MeridianRepairsFailing, eval_time: 9m}
      - alertname: MeridianRepairsFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east}
            exp_annotations: {summary: repairs in east fail}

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
            exp_annotations: {summary: near has used over 80 % of its backlog quota}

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
            exp_annotations: {summary: s of t is blocked}
          - exp_labels: {severity: warning, namespace: a/folded}
            exp_annotations: {summary: a subscription of a/folded is blocked}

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
            exp_annotations: {summary: a transaction in east has been open for 960 s and holds consumers back}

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
            exp_annotations: {summary: 3 topics of east cannot be offloaded and stay on the disks}

  - name: topics that keep waiting for the object store alert
    interval: 1m
    input_series:
      - {series: 'meridian_journal_stalled_topics{cluster="east", instance="a"}', values: 2x5}
      - {series: 'meridian_journal_stalled_topics{cluster="west", instance="b"}', values: 1 0x4}
    alert_rule_test:
      - alertname: MeridianObjectWritesStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations: {summary: 2 topics of east refuse messages until the object store responds}

  - name: a lost journal object alerts at once
    interval: 1m
    input_series:
      - {series: 'meridian_journal_damaged{cluster="east", instance="a"}', values: 1x2}
      - {series: 'meridian_journal_damaged{cluster="west", instance="b"}', values: 0x2}
    alert_rule_test:
      - alertname: MeridianJournalDamaged
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east}
            exp_annotations: {summary: Objects with messages of east are missing or damaged}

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
            exp_annotations: {summary: 'east deletes no offloaded objects, because a copy of it may need them'}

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
            exp_annotations: {summary: 'a/b cannot move from east to west: run meridian geo check'}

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
            exp_annotations: {summary: 'the primary region of a/b is silent and west does not take over: if it is lost, run meridian geo failover'}
      - {alertname: MeridianNodeFenced, eval_time: 1m}
      - alertname: MeridianNodeFenced
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east, instance: east-0}
            exp_annotations: {summary: 'east-0 has no lease for 2 namespaces and does not serve them: reconnect east to the other voters'}

  - name: standbys and voters that a failover would lack, unless it is paused
    interval: 1m
    input_series:
      - {series: 'meridian_failover_eligible_standbys{cluster="east", namespace="a/b"}', values: 0x9}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/b"}', values: 0x9}
      - {series: 'meridian_failover_eligible_standbys{cluster="east", namespace="a/paused"}', values: 0x9}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/paused"}', values: 1x9}
      - {series: 'meridian_failover_eligible_standbys{cluster="east", namespace="a/ready"}', values: 1x9}
      - {series: 'meridian_failover_paused{cluster="east", namespace="a/ready"}', values: 0x9}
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
            exp_annotations: {summary: 'no standby of a/b may be elected: run meridian geo status in its primary region'}
      - {alertname: MeridianStandbyBarred, eval_time: 4m}
      - alertname: MeridianStandbyBarred
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations: {summary: 'receipts of a/b do not wait for 1 of its standbys: start or reconnect those that meridian geo status names'}
      - {alertname: MeridianVoterDisconnected, eval_time: 4m}
      - alertname: MeridianVoterDisconnected
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, voter: witness}
            exp_annotations: {summary: 'east is not connected to the voter witness: start it, or check its UDP port'}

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
            exp_annotations: {summary: 'a/b has failed over automatically: run meridian geo status, and check the former primary region'}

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
            exp_annotations: {summary: links from east to west are not connected}
      - {alertname: MeridianReplicationLagging, eval_time: 6m}
      - alertname: MeridianReplicationLagging
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, remote_cluster: west}
            exp_annotations: {summary: west is 420 s behind east}
      - {alertname: MeridianPublishingHeld, eval_time: 0m}
      - alertname: MeridianPublishingHeld
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: east, namespace: a/b, topic: t}
            exp_annotations: {summary: producers of t wait for another region}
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
            exp_annotations: {summary: 'group stuck makes no progress on t, with a lag of 7'}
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
            exp_annotations: {summary: MQTT messages of a/b are dropped at the limit of a queue}
      - {alertname: MeridianMqttRetainedFull, eval_time: 5m}
      - alertname: MeridianMqttRetainedFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations: {summary: MQTT messages of a/b are not retained}
      - {alertname: MeridianAmqpDeadLettersStranded, eval_time: 5m}
      - alertname: MeridianAmqpDeadLettersStranded
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, namespace: a/b}
            exp_annotations: {summary: dead letters of a/b cannot be forwarded}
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
            exp_annotations: {summary: no worker responds through west-0}
      - {alertname: MeridianFunctionDown, eval_time: 4m}
      - alertname: MeridianFunctionDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/f, instance_id: "1"}
            exp_annotations: {summary: instance 1 of a/b/f is not running}
      - {alertname: MeridianFunctionFailing, eval_time: 10m}
      - alertname: MeridianFunctionFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/f}
            exp_annotations: {summary: messages keep failing in a/b/f}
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
            exp_annotations: {summary: the owner of a/b/f has lost its permission}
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
            exp_annotations: {summary: tables of deleted namespaces in east still have files}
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
            exp_annotations: {summary: connector a/b/c is not running}
      - {alertname: MeridianConnectorDeadLetters, eval_time: 9m}
      - alertname: MeridianConnectorDeadLetters
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, fqfn: a/b/c}
            exp_annotations: {summary: connector a/b/c rejects records}
      - {alertname: MeridianTableDown, eval_time: 9m}
      - alertname: MeridianTableDown
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, topic: a/b/c}
            exp_annotations: {summary: the table of a/b/c is not written}
      - {alertname: MeridianTableMaintenanceFailing, eval_time: 9m}
      - alertname: MeridianTableMaintenanceFailing
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: east, topic: a/b/c}
            exp_annotations: {summary: files of the table of a/b/c are not merged or deleted}

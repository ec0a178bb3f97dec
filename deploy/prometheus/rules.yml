# Alerts for Meridian. Each has its line under "Alerts" in docs/guides/monitoring.md; rules_test.yml shows when it fires.
groups:
  - name: meridian-nodes
    rules:
      - alert: MeridianNodeDown
        expr: up{job="broker"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} gives no metrics'
      - alert: MeridianMemberMissing
        expr: max by (cluster) (meridian_members - meridian_members_up) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} of the nodes of {{ $labels.cluster }} cannot be reached'
      - alert: MeridianNotScraped
        expr: absent(up{job="broker"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Prometheus knows no node'
      - alert: MeridianTenantsHidden
        expr: meridian_metrics_tenants_hidden > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Prometheus may not read the series of tenants on {{ $labels.instance }}'
      - alert: MeridianVolumeFilling
        expr: meridian_volume_free_bytes / meridian_volume_size_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.path "the data volume" }} of {{ $labels.instance }} has less than 15 % free'
      - alert: MeridianVolumeFull
        expr: meridian_volume_free_bytes < 512 * 1024 * 1024
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ or $labels.path "the data volume" }} of {{ $labels.instance }} has less than 512 MiB free'
      - alert: MeridianDiskFailed
        expr: meridian_disk_failed > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'the disk at {{ $labels.path }} of {{ $labels.instance }} has failed'
      - alert: MeridianMetadataFilling
        expr: max by (cluster) (meridian_metadata_size_bytes / meridian_metadata_limit_bytes) > 0.85
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'the metadata store of {{ $labels.cluster }} is more than 85 % full'
      - alert: MeridianMetadataFull
        expr: max by (cluster) (meridian_metadata_size_bytes / meridian_metadata_limit_bytes) > 0.98
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'the metadata store of {{ $labels.cluster }} is more than 98 % full'
      - alert: MeridianCertificateEnding
        expr: meridian_certificate_end_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'the {{ $labels.certificate }} certificate of {{ $labels.instance }} ends within two weeks'
      - alert: MeridianVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (pulsar_version_info)) > 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: 'the nodes of {{ $labels.cluster }} run {{ $value }} versions'
      - alert: MeridianAuditDropping
        expr: increase(meridian_audit_dropped_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} drops lines of its audit log'
      - alert: MeridianSlowSteps
        expr: increase(meridian_slow_steps_total[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: 'slow steps on the node thread of {{ $labels.instance }} delay all tenants'
  - name: meridian-copies
    rules:
      - alert: MeridianSingleCopy
        expr: max by (cluster) (meridian_entries_below_ack_quorum) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} entries of {{ $labels.cluster }} have fewer copies than a receipt needs'
      - alert: MeridianCopiesLacking
        expr: max by (cluster) (meridian_under_replicated_entries) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} entries of {{ $labels.cluster }} lack copies'
      - alert: MeridianEntriesUnreadable
        expr: max by (cluster) (meridian_ledgers_without_copies) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} ledgers of {{ $labels.cluster }} have entries without any copy in reach'
      - alert: MeridianLedgersInLimbo
        expr: max by (cluster) (meridian_ledgers_in_limbo) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'a node of {{ $labels.cluster }} may have lost entries of {{ $value }} ledgers'
      - alert: MeridianRepairsFailing
        expr: sum by (cluster) (increase(meridian_failed_repairs_total[15m])) > 3
        labels:
          severity: warning
        annotations:
          summary: 'repairs in {{ $labels.cluster }} fail'
  - name: meridian-topics
    rules:
      - alert: MeridianBacklogNearQuota
        expr: pulsar_storage_backlog_size{topic!=""} / (pulsar_storage_backlog_quota_limit > 0) > 0.8
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.topic }} has used over 80 % of its backlog quota'
      - alert: MeridianSubscriptionBlocked
        expr: pulsar_subscription_blocked_on_unacked_messages == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.subscription "a subscription" }} of {{ or $labels.topic $labels.namespace }} is blocked'
      - alert: MeridianTransactionOpen
        expr: max by (cluster) (meridian_txn_oldest_age_seconds) > 900
        labels:
          severity: warning
        annotations:
          summary: 'a transaction in {{ $labels.cluster }} has been open for {{ $value }} s and holds consumers back'
      - alert: MeridianOffloadFailing
        expr: sum by (cluster) (meridian_offload_failing_topics) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} topics of {{ $labels.cluster }} cannot be offloaded and stay on the disks'
      - alert: MeridianObjectWritesStalled
        expr: sum by (cluster) (meridian_journal_stalled_topics) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} topics of {{ $labels.cluster }} refuse messages until the object store responds'
      - alert: MeridianJournalDamaged
        expr: max by (cluster) (meridian_journal_damaged) > 0
        labels:
          severity: critical
        annotations:
          summary: 'Objects with messages of {{ $labels.cluster }} are missing or damaged'
      - alert: MeridianOffloadDeletionSuspended
        expr: max by (cluster) (meridian_offload_deletion_suspended) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.cluster }} deletes no offloaded objects, because a copy of it may need them'
  - name: meridian-regions
    rules:
      - alert: MeridianReplicationDisconnected
        expr: count by (cluster, remote_cluster) (pulsar_replication_connected_count == 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'links from {{ $labels.cluster }} to {{ $labels.remote_cluster }} are not connected'
      - alert: MeridianReplicationLagging
        expr: max by (cluster, remote_cluster) (meridian_replication_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.remote_cluster }} is {{ $value }} s behind {{ $labels.cluster }}'
      - alert: MeridianStandbyNotReady
        expr: min by (cluster, namespace, remote_cluster) (meridian_standby_ready) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.namespace }} cannot move from {{ $labels.cluster }} to {{ $labels.remote_cluster }}: run meridian geo check'
      - alert: MeridianPublishingHeld
        expr: meridian_publishing_held == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'producers of {{ or $labels.topic $labels.namespace }} wait for another region'
  - name: meridian-failover
    rules:
      - alert: MeridianFailoverBlocked
        expr: max by (cluster, namespace) (meridian_failover_blocked) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'the primary region of {{ $labels.namespace }} is silent and {{ $labels.cluster }} does not take over: if it is lost, run meridian geo failover'
      - alert: MeridianNodeFenced
        expr: count by (cluster, instance) (meridian_failover_fenced == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has no lease for {{ $value }} namespaces and does not serve them: reconnect {{ $labels.cluster }} to the other voters'
      - alert: MeridianNoEligibleStandby
        expr: max by (cluster, namespace) (meridian_failover_eligible_standbys unless meridian_failover_paused == 1) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'no standby of {{ $labels.namespace }} may be elected: run meridian geo status in its primary region'
      - alert: MeridianStandbyBarred
        expr: max by (cluster, namespace) (meridian_failover_barred_standbys) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'receipts of {{ $labels.namespace }} do not wait for {{ $value }} of its standbys: start or reconnect those that meridian geo status names'
      - alert: MeridianVoterDisconnected
        expr: max by (cluster, voter) (meridian_failover_voter_connected) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.cluster }} is not connected to the voter {{ $labels.voter }}: start it, or check its UDP port'
      - alert: MeridianStandbyElected
        expr: time() - max by (cluster, namespace) (meridian_failover_last_election_timestamp_seconds > 0) < 900
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.namespace }} has failed over automatically: run meridian geo status, and check the former primary region'
  - name: meridian-kafka
    rules:
      - alert: MeridianKafkaGroupStalled
        expr: max by (cluster, namespace, group, topic) (meridian_kafka_group_lag > 0 and meridian_kafka_group_committed_offset == meridian_kafka_group_committed_offset offset 5m)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'group {{ $labels.group }} makes no progress on {{ $labels.topic }}, with a lag of {{ $value }}'
  - name: meridian-mqtt-amqp
    rules:
      - alert: MeridianMqttMessagesDropped
        expr: increase(meridian_mqtt_dropped_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'MQTT messages of {{ $labels.namespace }} are dropped at the limit of a queue'
      - alert: MeridianMqttRetainedFull
        expr: increase(meridian_mqtt_retained_dropped_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'MQTT messages of {{ $labels.namespace }} are not retained'
      - alert: MeridianAmqpDeadLettersStranded
        expr: meridian_amqp_dead_letters_stranded > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'dead letters of {{ $labels.namespace }} cannot be forwarded'
  - name: meridian-functions
    rules:
      - alert: MeridianWorkersDown
        expr: up{job="functions"} == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'no worker responds through {{ $labels.instance }}'
      - alert: MeridianFunctionDown
        expr: max by (cluster, fqfn, instance_id) (meridian_function_up) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'instance {{ $labels.instance_id }} of {{ $labels.fqfn }} is not running'
      - alert: MeridianFunctionOwnerDenied
        expr: max by (cluster, fqfn) (meridian_function_owner_denied) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'the owner of {{ $labels.fqfn }} has lost its permission'
      - alert: MeridianFunctionFailing
        expr: sum by (cluster, fqfn) (rate(pulsar_function_user_exceptions_total[5m]) + rate(pulsar_function_system_exceptions_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'messages keep failing in {{ $labels.fqfn }}'
  - name: meridian-connectors-tables
    rules:
      - alert: MeridianConnectorDown
        expr: min by (cluster, fqfn) (meridian_connector_up) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'connector {{ $labels.fqfn }} is not running'
      - alert: MeridianConnectorDeadLetters
        expr: sum by (cluster, fqfn) (increase(meridian_connector_dead_letters_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'connector {{ $labels.fqfn }} rejects records'
      - alert: MeridianTableDown
        expr: max by (cluster, topic) (meridian_table_up) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'the table of {{ $labels.topic }} is not written'
      - alert: MeridianTableMaintenanceFailing
        expr: max by (cluster, topic) (meridian_table_maintenance_up) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'files of the table of {{ $labels.topic }} are not merged or deleted'
      - alert: MeridianDeletedTablesRemain
        expr: max by (cluster) (meridian_deleted_tables_overdue) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'tables of deleted namespaces in {{ $labels.cluster }} still have files'

# Alerts for Meridian. docs/guides/monitoring.md lists them, and rules_test.yml shows when each fires.
# Tenants choose the names of groups and topics, so a remedy quotes them for the shell.
groups:
  - name: meridian-nodes
    rules:
      - alert: MeridianNodeDown
        expr: up{job="broker"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Node {{ $labels.instance }} is down or does not respond to scrapes'
          remedy: >-
            Run `meridian admin cluster status` on another node. Check the log and exit code of this one, and restart it.
      - alert: MeridianMemberMissing
        expr: max by (cluster) (meridian_members - meridian_members_up) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Unreachable nodes in region {{ $labels.cluster }}: {{ $value }}'
          remedy: >-
            `meridian admin cluster status` names them. Start each one, or remove it with `meridian admin cluster remove-node NODE`.
      - alert: MeridianNodeNotReady
        expr: meridian_node_ready == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} is not ready'
          remedy: >-
            Run `meridian doctor --running`, which gives the cause. A replacement is not ready until it has copied its entries.
      - alert: MeridianShutdownWaiting
        expr: meridian_node_awaits_stop == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} was asked to stop, and its region cannot do without it'
          remedy: >-
            Its log and `meridian admin cluster can-stop NODE` give the reason. Start or replace the node that is down.
      - alert: MeridianNotScraped
        expr: absent(up{job="broker"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Prometheus scrapes no Meridian node, so no other alert can fire'
          remedy: >-
            Name the scrape job broker, and validate the file with `promtool check config prometheus.yml`. In Kubernetes, check that Prometheus selects the PodMonitor.
      - alert: MeridianTenantsHidden
        expr: meridian_metrics_tenants_hidden > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} withholds tenant metrics, so alerts on topics and groups cannot fire'
          remedy: >-
            Give Prometheus a token from `meridian token create --subject ROLE`, and list the role in [auth] metrics_roles.
      - alert: MeridianVolumeFilling
        expr: meridian_volume_free_bytes / meridian_volume_size_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Less than 15% is free on {{ or $labels.path "the data volume" }} of {{ $labels.instance }}'
          remedy: >-
            Enlarge the volume, or reduce retention or backlog. `meridian admin cluster disks` shows the node's disks, and pulsar_storage_size the largest topics.
      - alert: MeridianVolumeFull
        expr: meridian_volume_free_bytes < 512 * 1024 * 1024
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Less than 512 MiB is free on {{ or $labels.path "the data volume" }} of {{ $labels.instance }}'
          remedy: >-
            The node stops storing messages there at 128 MiB. Enlarge the volume, delete a topic, or consume a backlog. `meridian admin cluster disks` shows the node's disks.
      - alert: MeridianDiskFailed
        expr: meridian_disk_failed > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Disk {{ $labels.path }} of {{ $labels.instance }} has failed'
          remedy: >-
            Get its ID from `meridian admin cluster disks`. Replace it, and restart the node with an empty log directory in its place and --lost-disk ID.
      - alert: MeridianMetadataFilling
        expr: max by (cluster) (meridian_metadata_size_bytes / meridian_metadata_limit_bytes) > 0.85
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The metadata store of region {{ $labels.cluster }} is over 85% full'
          remedy: >-
            Shorten retention, consume backlogs or delete topics. `meridian doctor --running` shows the usage.
      - alert: MeridianMetadataFull
        expr: max by (cluster) (meridian_metadata_size_bytes / meridian_metadata_limit_bytes) > 0.98
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The metadata store of region {{ $labels.cluster }} is over 98% full'
          remedy: >-
            At the limit, publishing and new topics are refused. Shorten retention, consume backlogs or delete topics, and confirm with `meridian doctor --running`.
      - alert: MeridianLimitNear
        expr: max by (cluster, limit) (meridian_limit_used_percent) >= 80
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Region {{ $labels.cluster }} has used 80% of the limit {{ $labels.limit }}'
          remedy: >-
            Release unused objects, or raise the setting in [limits]. `meridian doctor --running` names the node, and its log names the holder.
      - alert: MeridianCertificateEnding
        # The last twentieth of a region's ten years is half a year.
        expr: >-
          meridian_certificate_end_seconds - time() < 14 * 86400
          or meridian_certificate_end_seconds - time() < (meridian_certificate_end_seconds - meridian_certificate_start_seconds) / 20
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires soon'
          remedy: >-
            `meridian doctor --running` shows the expiry. Replace a TLS certificate's files. For the region's certificate, let the nodes read ca-key.pem, or run `meridian identity renew`.
      - alert: MeridianVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (pulsar_version_info)) > 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: 'The nodes of region {{ $labels.cluster }} run {{ $value }} different versions'
          remedy: >-
            `meridian admin cluster status` shows the versions. Finish the upgrade, or roll it back.
      - alert: MeridianAuditDropping
        expr: increase(meridian_audit_dropped_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} is dropping audit log events'
          remedy: >-
            Check the audit log's disk for free space and slow writes, for example with `df -h` and `iostat -x 1`.
      - alert: MeridianSlowSteps
        expr: increase(meridian_slow_steps_total[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: 'Requests on {{ $labels.instance }} repeatedly block a shard for over 50 ms'
          remedy: >-
            The log names the tenant and topic: `journalctl -u meridian --grep "slow step"`.
      - alert: MeridianShardSaturated
        expr: meridian_shard_saturated == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Shard {{ $labels.shard }} of {{ $labels.instance }} is saturated while cores are idle'
          remedy: >-
            `meridian doctor --running` names the remedy, such as more shards, bundles or partitions.
      - alert: MeridianMemoryPressure
        expr: meridian_memory_pressure > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} is near its memory limit and applies backpressure'
          remedy: >-
            Run `meridian doctor --running`. Add memory or nodes, or limit the tenant with the largest meridian_tenant_memory_bytes.
  - name: meridian-copies
    rules:
      - alert: MeridianSingleCopy
        expr: max by (cluster) (meridian_entries_below_ack_quorum) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} entries in region {{ $labels.cluster }} have fewer replicas than the ack quorum'
          remedy: >-
            Another failure can lose them. Start the node that `meridian admin cluster status` shows as down, and restart no other.
      - alert: MeridianCopiesLacking
        expr: max by (cluster) (meridian_under_replicated_entries) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} entries in region {{ $labels.cluster }} are under-replicated'
          remedy: >-
            Run `meridian doctor --running`. Start or replace a missing node, and free space on full disks.
      - alert: MeridianEntriesUnreadable
        expr: max by (cluster) (meridian_ledgers_without_copies) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} ledgers in region {{ $labels.cluster }} have entries without a reachable replica'
          remedy: >-
            Start the nodes that `meridian admin cluster status` shows as down. The metadata leader's log names the ledgers.
      - alert: MeridianLedgersInLimbo
        expr: max by (cluster) (meridian_ledgers_in_limbo) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A node in region {{ $labels.cluster }} may have lost entries of {{ $value }} ledgers, which are not repaired yet'
          remedy: >-
            Run `meridian doctor --running`, and check that node's disks and the metadata leader's log.
      - alert: MeridianRepairsFailing
        expr: sum by (cluster) (increase(meridian_failed_repairs_total[15m])) > 3
        labels:
          severity: warning
        annotations:
          summary: 'Re-replication keeps failing in region {{ $labels.cluster }}'
          remedy: >-
            Read the reason in the log of the metadata leader, which `meridian admin cluster status` names.
  - name: meridian-topics
    rules:
      - alert: MeridianBacklogNearQuota
        expr: pulsar_storage_backlog_size{topic!=""} / (pulsar_storage_backlog_quota_limit > 0) > 0.8
        labels:
          severity: warning
        annotations:
          summary: 'Topic {{ $labels.topic }} has used over 80% of its backlog quota'
          remedy: >-
            At the quota, publishing is refused or messages are dropped. Find the subscription with the largest backlog: `meridian admin topics stats '{{ reReplaceAll "'" "'\\''" $labels.topic }}'`.
      - alert: MeridianSubscriptionBlocked
        expr: pulsar_subscription_blocked_on_unacked_messages == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Delivery to {{ or $labels.subscription "a subscription" }} of {{ or $labels.topic $labels.namespace }} is blocked by unacknowledged messages'
          remedy: >-
            Find it with `meridian group list {{ $labels.namespace }}`. Fix or restart the consumers that do not acknowledge.
      - alert: MeridianTransactionOpen
        expr: max by (cluster) (meridian_txn_oldest_age_seconds) > 900
        labels:
          severity: warning
        annotations:
          summary: 'A transaction in region {{ $labels.cluster }} has been open for {{ $value }} s and blocks the consumers of its topics'
          remedy: >-
            Find it with `meridian admin transactions list`. Abort it if its client is gone. If it is committing or aborting, check that its topics are available.
      - alert: MeridianTransactionsTimingOut
        expr: sum by (cluster) (rate(pulsar_txn_timeout_total[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Transactions in region {{ $labels.cluster }} keep timing out'
          remedy: >-
            Find the slow ones with `meridian admin transactions list`. Fix their clients, or raise their transaction timeout.
      - alert: MeridianOffloadFailing
        expr: sum by (cluster) (meridian_offload_failing_topics) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Offloading fails for {{ $value }} topics in region {{ $labels.cluster }}, so their data stays on disk'
          remedy: >-
            brk_ledgeroffloader_offload_error shows the topics, and `meridian admin topics offload-status TOPIC` gives the cause.
      - alert: MeridianCheckpointsFailing
        expr: max by (cluster) (meridian_offload_checkpoints_failing) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Region {{ $labels.cluster }} cannot save its metadata in the bucket, so a restore from the bucket may be incomplete'
          remedy: >-
            Run `meridian doctor --running`, which gives the cause. The nodes need access to .metadata/ in the region's directory.
      - alert: MeridianObjectWritesStalled
        expr: sum by (cluster) (meridian_journal_stalled_topics) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} topics in region {{ $labels.cluster }} refuse messages until the object store responds'
          remedy: >-
            Run `meridian doctor --running`, which checks the object store from each node.
      - alert: MeridianJournalDamaged
        expr: max by (cluster) (meridian_journal_damaged) > 0
        labels:
          severity: critical
        annotations:
          summary: 'Journal objects of region {{ $labels.cluster }} are missing or corrupt, so messages cannot be read'
          remedy: >-
            Run `meridian doctor --running`. Restore the objects that the log names from the bucket's versions.
      - alert: MeridianTopicDamaged
        expr: sum by (cluster) (meridian_broker_topics_damaged) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} topics in region {{ $labels.cluster }} have lost data, so their readers wait'
          remedy: >-
            Run `meridian doctor --running`. Restore the data, or give it up with `meridian admin topics recover`.
      - alert: MeridianOffloadDeletionSuspended
        expr: max by (cluster) (meridian_offload_deletion_suspended) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Region {{ $labels.cluster }} deletes no offloaded objects, because it cannot confirm that it alone owns them'
          remedy: >-
            Run `meridian doctor --running`, and read the cause in the metadata leader's log. A copy of the region's data directory may use the same bucket.
  - name: meridian-regions
    rules:
      - alert: MeridianReplicationDisconnected
        expr: count by (cluster, remote_cluster) (pulsar_replication_connected_count == 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Replication from {{ $labels.cluster }} to {{ $labels.remote_cluster }} is disconnected'
          remedy: >-
            Run `meridian geo status` in {{ $labels.cluster }} for the cause and its remedy.
      - alert: MeridianReplicationLagging
        expr: max by (cluster, remote_cluster) (meridian_replication_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Replication from {{ $labels.cluster }} to {{ $labels.remote_cluster }} lags by {{ $value }} s'
          remedy: >-
            A failover would lack these messages. `meridian geo status` in {{ $labels.cluster }} shows which topics lag and why.
      - alert: MeridianStandbyNotReady
        expr: min by (cluster, namespace, remote_cluster) (meridian_standby_ready) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Standby region {{ $labels.remote_cluster }} is not ready to take over {{ $labels.namespace }} from {{ $labels.cluster }}'
          remedy: >-
            `meridian geo check --to {{ $labels.remote_cluster }} --namespace {{ $labels.namespace }}` prints each obstacle and its remedy.
      - alert: MeridianLateMessagesHeld
        expr: sum by (cluster, namespace) (meridian_late_messages_held) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Region {{ $labels.cluster }} holds {{ $value }} late messages of {{ $labels.namespace }} that no consumer has received'
          remedy: >-
            `meridian geo late list --namespace {{ $labels.namespace }}` says why. Publish or drop them with the same command.
      - alert: MeridianPublishingHeld
        expr: meridian_publishing_held == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Producers of {{ or $labels.topic $labels.namespace }} are waiting for another region to acknowledge'
          remedy: >-
            The geoDurability policy requires it. Restore the region or link that `meridian geo status` reports.
  - name: meridian-failover
    rules:
      - alert: MeridianFailoverBlocked
        expr: max by (cluster, namespace) (meridian_failover_blocked) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Standby region {{ $labels.cluster }} cannot reach the primary of {{ $labels.namespace }}, and automatic failover is blocked'
          remedy: >-
            The standby's log gives the reason. If the primary still serves, repair the link. If it is lost, run `meridian geo failover --to {{ $labels.cluster }} --namespace {{ $labels.namespace }}`, which can lose unreplicated messages.
      - alert: MeridianNodeFenced
        expr: count by (cluster, instance) (meridian_failover_fenced == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Node {{ $labels.instance }} has lost its lease for {{ $value }} namespaces and does not serve them'
          remedy: >-
            Check whether a standby has taken over, and restore the links that `meridian geo status` reports in {{ $labels.cluster }}. Use `meridian geo pause-failover --force` only if no standby can take over.
      - alert: MeridianNoEligibleStandby
        expr: max by (cluster, namespace) (meridian_failover_eligible_standbys unless meridian_failover_paused == 1) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Namespace {{ $labels.namespace }} has no standby that is eligible for automatic failover'
          remedy: >-
            `meridian geo status --namespace {{ $labels.namespace }}` in the primary region gives the reason for each standby.
      - alert: MeridianFailoverRehearsalFailed
        expr: max by (cluster, namespace) (meridian_failover_rehearsal_failed) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A standby of {{ $labels.namespace }} would get no majority in an election'
          remedy: >-
            `meridian geo status --namespace {{ $labels.namespace }}` names the voters. Start them, and connect them to the standby.
      - alert: MeridianStandbyBarred
        expr: max by (cluster, namespace) (meridian_failover_barred_standbys) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Standbys of {{ $labels.namespace }} that are barred from election: {{ $value }}'
          remedy: >-
            Receipts do not wait for them, even with sync durability. Start or reconnect those that `meridian geo status --namespace {{ $labels.namespace }}` names; they become eligible when they have caught up.
      - alert: MeridianVoterDisconnected
        expr: max by (cluster, voter) (meridian_failover_voter_connected) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Region {{ $labels.cluster }} is disconnected from the failover voter {{ $labels.voter }}'
          remedy: >-
            With three voters, one more failure makes the namespaces unavailable. `meridian geo status` gives the cause. Start the voter, or open its UDP port. Add a witness again if it has lost its data.
      - alert: MeridianFailoverPaused
        expr: max by (cluster, namespace) (meridian_failover_paused) == 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: 'Automatic failover of {{ $labels.namespace }} has been paused for 6 hours'
          remedy: >-
            When the maintenance is over, run `meridian geo resume-failover --namespace {{ $labels.namespace }}`.
      - alert: MeridianStandbyElected
        expr: time() - max by (cluster, namespace) (meridian_failover_last_election_timestamp_seconds > 0) < 900
        labels:
          severity: info
        annotations:
          summary: 'Namespace {{ $labels.namespace }} has failed over automatically'
          remedy: >-
            `meridian geo status --namespace {{ $labels.namespace }}` shows the votes. Repair the former primary region; failback is manual.
  - name: meridian-groups
    rules:
      # Stuck: in 10 minutes the lag has not shrunk, and the oldest waiting message has aged by over 9, so the group has hardly moved.
      # Offline MQTT clients and standby regions are exempt. A region is a standby if the primary names it, or if the namespace has an
      # automatic failover; only the primary reports meridian_standby_ready.
      - alert: MeridianGroupStuck
        expr: |
          sum by (cluster, namespace, topic, group, kind) (meridian_group_lag_messages)
            >= sum by (cluster, namespace, topic, group, kind) (meridian_group_lag_messages offset 10m)
          and max by (cluster, namespace, topic, group, kind) (meridian_group_lag_seconds)
            - max by (cluster, namespace, topic, group, kind) (meridian_group_lag_seconds offset 10m) > 540
          unless max by (cluster, namespace, topic, group, kind) (meridian_group_consumers{kind="mqtt", group!~"[$]share/.*"}) == 0
          unless on (cluster, namespace) (
            (label_replace(meridian_standby_ready, "cluster", "$1", "remote_cluster", "(.*)") or meridian_failover_paused)
            unless on (cluster, namespace) meridian_standby_ready
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Group {{ $labels.group }} ({{ $labels.kind }}) is stuck on {{ $labels.topic }}, with a lag of {{ $value }} messages'
          remedy: >-
            Run `meridian group describe '{{ reReplaceAll "'" "'\\''" $labels.group }}' --namespace {{ $labels.namespace }}` for the cause. Delete the group if it is unused.
      - alert: MeridianGroupLagUnavailable
        expr: meridian_metrics_groups_unavailable > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} cannot measure the lag of some groups, so they may be stuck without an alert'
          remedy: >-
            A coordinator, service or partition does not respond. Run `meridian doctor --running`.
  - name: meridian-kafka
    rules:
      - alert: MeridianKafkaGroupStalled
        expr: max by (cluster, namespace, group, topic) (meridian_kafka_group_lag > 0 and meridian_kafka_group_committed_offset == meridian_kafka_group_committed_offset offset 5m)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Kafka group {{ $labels.group }} has stopped committing offsets on {{ $labels.topic }}, with a lag of {{ $value }}'
          remedy: >-
            Run `meridian group describe '{{ reReplaceAll "'" "'\\''" $labels.group }}' --namespace {{ $labels.namespace }}`. Delete the group if it is unused.
      - alert: MeridianKafkaGroupRebalancing
        expr: max by (cluster, namespace, group) (meridian_kafka_group_rebalancing) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Kafka group {{ $labels.group }} in {{ $labels.namespace }} has been rebalancing for 10 minutes'
          remedy: >-
            `meridian group describe '{{ reReplaceAll "'" "'\\''" $labels.group }}' --namespace {{ $labels.namespace }}` names the members that it waits for.
  - name: meridian-mqtt-amqp
    rules:
      - alert: MeridianMqttMessagesDropped
        expr: increase(meridian_mqtt_dropped_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'MQTT messages in {{ $labels.namespace }} are dropped because session queues are full'
          remedy: >-
            Find the offline or slow subscribers with `meridian admin mqtt sessions {{ $labels.namespace }}`. Delete abandoned sessions, or give them an expiry.
      - alert: MeridianMqttRetainedFull
        expr: increase(meridian_mqtt_retained_dropped_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Namespace {{ $labels.namespace }} has reached its limit of retained MQTT messages'
          remedy: >-
            Delete unused ones with `meridian admin mqtt delete-retained {{ $labels.namespace }} --filter FILTER`.
      - alert: MeridianMqttMemoryLimit
        expr: max by (cluster, namespace) (meridian_mqtt_awaits_memory) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'MQTT delivery in {{ $labels.namespace }} is paused because the tenant is over its memory limit'
          remedy: >-
            `meridian admin mqtt stats {{ $labels.namespace }}` shows the memory in use. Delete abandoned sessions, or raise the tenant's memory quota.
      - alert: MeridianAmqpPublishesRefused
        expr: sum by (cluster, namespace) (rate(meridian_amqp_refused_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'AMQP messages in {{ $labels.namespace }} keep being refused by a queue or topic'
          remedy: >-
            Look for a full queue with `meridian admin amqp queues {{ $labels.namespace }}`, and for an exceeded quota with `meridian explain throttle TENANT`.
      - alert: MeridianAmqpDeadLettersStranded
        expr: meridian_amqp_dead_letters_stranded > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'AMQP dead letters in {{ $labels.namespace }} cannot be forwarded'
          remedy: >-
            Their target refuses them. `meridian explain queue {{ $labels.namespace }} QUEUE` gives the error.
  - name: meridian-functions
    rules:
      - alert: MeridianWorkersDown
        expr: up{job="functions"} == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'No function worker responds through {{ $labels.instance }}, so alerts on functions, connectors and tables cannot fire'
          remedy: >-
            Run `meridian admin functions-worker get-cluster`. Check the log of the worker, or of the server that starts it.
      - alert: MeridianFunctionDown
        expr: max by (cluster, fqfn, instance_id) (meridian_function_up) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Instance {{ $labels.instance_id }} of function {{ $labels.fqfn }} is not running'
          remedy: >-
            `meridian admin functions status --fqfn '{{ $labels.fqfn }}'` gives the reason.
      - alert: MeridianFunctionOwnerDenied
        expr: max by (cluster, fqfn) (meridian_function_owner_denied) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The owner of {{ $labels.fqfn }} has lost its permission in region {{ $labels.cluster }}'
          remedy: >-
            Read ownerError in `meridian admin functions status --fqfn '{{ $labels.fqfn }}'`, or in the status of the source or sink. Review it, then update or delete it.
      - alert: MeridianFunctionFailing
        expr: sum by (cluster, fqfn) (rate(pulsar_function_user_exceptions_total[5m]) + rate(pulsar_function_system_exceptions_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Function {{ $labels.fqfn }} keeps failing to process messages'
          remedy: >-
            `meridian admin functions status --fqfn '{{ $labels.fqfn }}'` lists the latest errors. Fix the code, or set a retry limit and a dead-letter topic.
      - alert: MeridianFunctionRestarting
        expr: sum by (cluster, fqfn) (increase(meridian_function_restarts_total[15m])) > 3
        labels:
          severity: warning
        annotations:
          summary: 'Function {{ $labels.fqfn }} keeps restarting'
          remedy: >-
            `meridian admin functions logs --fqfn '{{ $labels.fqfn }}'` shows why it fails.
  - name: meridian-connectors-tables
    rules:
      - alert: MeridianConnectorDown
        expr: min by (cluster, fqfn) (meridian_connector_up) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Connector {{ $labels.fqfn }} is not running'
          remedy: >-
            Its backlog, or its database's log, grows. `meridian admin sources status --fqfn '{{ $labels.fqfn }}'` gives the reason; for a sink, replace sources with sinks.
      - alert: MeridianConnectorDeadLetters
        expr: sum by (cluster, fqfn) (increase(meridian_connector_dead_letters_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Connector {{ $labels.fqfn }} sends records to its dead-letter topic'
          remedy: >-
            Read them with `meridian consume DEAD_LETTER_TOPIC --from earliest --non-durable -o json`. The property CONNECTOR_ERROR has the cause.
      - alert: MeridianTableDown
        expr: max by (cluster, topic) (meridian_table_up) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Writes to the table of {{ $labels.topic }} fail'
          remedy: >-
            The topic retains the messages meanwhile. `meridian admin topics table-status '{{ reReplaceAll "'" "'\\''" $labels.topic }}'` gives the reason.
      - alert: MeridianTableMaintenanceFailing
        expr: max by (cluster, topic) (meridian_table_maintenance_up) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'File compaction or snapshot expiry fails for the table of {{ $labels.topic }}'
          remedy: >-
            Run `meridian admin topics table-status '{{ reReplaceAll "'" "'\\''" $labels.topic }}'`, and check that the worker may list and delete files.
      - alert: MeridianDeletedTablesRemain
        expr: max by (cluster) (meridian_deleted_tables_overdue) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Tables of deleted namespaces in region {{ $labels.cluster }} still have files after 30 minutes'
          remedy: >-
            Run `meridian doctor --running`. Start a worker, and delete a replicated namespace in each of its regions.

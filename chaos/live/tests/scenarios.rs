//! The live scenarios, one test each.

#[test]
fn the_official_client_uses_every_subscription_type() -> anyhow::Result<()> {
    live::run("every_subscription_type.py")
}

#[test]
fn go_java_and_python_consumers_skip_nothing_when_they_reconnect() -> anyhow::Result<()> {
    live::run("delivery/no_gaps.py")
}

#[test]
fn go_java_and_python_clients_of_a_standby_region_survive_failover_failback_and_deletion() -> anyhow::Result<()> {
    live::run("delivery/through_standby.py")
}

#[test]
fn every_case_of_the_conformance_suite_holds_with_the_official_client() -> anyhow::Result<()> {
    live::run("conformance.py")
}

#[test]
fn every_case_with_the_official_java_client_holds() -> anyhow::Result<()> {
    live::run("java_cases.py")
}

#[test]
fn the_v5_java_client_produces_and_consumes_on_ordinary_and_partitioned_topics() -> anyhow::Result<()> {
    live::run("delivery/v5_client.py")
}

#[test]
fn every_route_of_the_java_admin_client_answers_as_the_table_of_routes_says() -> anyhow::Result<()> {
    live::run("admin_routes.py")
}

#[test]
fn policies_without_effect_are_reported_and_survive_restart_export_and_backup() -> anyhow::Result<()> {
    live::run("admin/policies_without_effect.py")
}

#[test]
fn the_go_admin_client_and_the_calls_of_terraform_and_keda_work() -> anyhow::Result<()> {
    live::run("go_admin.py")
}

#[test]
fn a_team_has_its_quota_over_three_nodes_slows_no_other_and_can_be_suspended() -> anyhow::Result<()> {
    live::run("teams.py")
}

#[test]
fn limits_hold_over_nodes_and_regions_and_against_a_storm_of_names() -> anyhow::Result<()> {
    live::run("tenant_limits.py")
}

#[test]
fn usage_is_exact_after_kills_and_a_quota_on_stored_bytes_refuses_only_producers() -> anyhow::Result<()> {
    live::run("accounting.py")
}

#[test]
fn consumers_by_pattern_get_a_topic_made_later_from_its_first_message() -> anyhow::Result<()> {
    live::run("pattern_consumers.py")
}

#[test]
fn nothing_acknowledged_is_lost_or_forgotten_by_kill_9() -> anyhow::Result<()> {
    live::run("killed_and_restarted.py")
}

#[test]
fn three_nodes_lose_any_one_and_then_all_at_once_and_nothing_acknowledged() -> anyhow::Result<()> {
    live::run("three_nodes.py")
}

#[test]
fn nodes_are_removed_replaced_and_refused_by_name_while_publishing_goes_on() -> anyhow::Result<()> {
    live::run("membership.py")
}

#[test]
fn nodes_join_leave_and_are_replaced_while_others_are_cut_off_frozen_or_killed() -> anyhow::Result<()> {
    live::run("changes_under_faults.py")
}

#[test]
fn a_region_that_is_hurt_in_turns_loses_nothing_acknowledged() -> anyhow::Result<()> {
    live::run("hurt_in_turns.py")
}

#[test]
fn nothing_acknowledged_is_lost_by_power_cuts_of_one_two_and_all_nodes() -> anyhow::Result<()> {
    live::run("power_cut.py")
}

#[test]
fn a_disk_without_a_free_byte_keeps_no_other_node_from_writing_metadata() -> anyhow::Result<()> {
    live::run("full_metadata.py")
}

#[test]
fn three_nodes_that_disagree_about_the_time_keep_order_and_owners() -> anyhow::Result<()> {
    live::run("wrong_clocks.py")
}

#[test]
fn three_nodes_lose_one_after_the_other_and_publishing_pauses_no_longer_than_for_the_first() -> anyhow::Result<()> {
    live::run("losses.py")
}

#[test]
fn bundles_are_split_under_load_and_a_node_that_was_away_gets_bundles_again() -> anyhow::Result<()> {
    live::run("bundles.py")
}

#[test]
fn resource_groups_settings_and_deletion_of_inactive_topics_hold_on_three_nodes() -> anyhow::Result<()> {
    live::run("region_policies.py")
}

#[test]
fn busy_topics_of_one_bundle_and_of_one_node_are_moved_apart_and_then_stay() -> anyhow::Result<()> {
    live::run("hot_node.py")
}

#[test]
fn isolation_and_anti_affinity_hold_while_nodes_go_and_come() -> anyhow::Result<()> {
    live::run("placement.py")
}

#[test]
fn each_node_answers_for_topics_that_several_serve() -> anyhow::Result<()> {
    live::run("many_owners.py")
}

#[test]
fn lost_copies_are_made_again_at_the_set_rate_and_then_another_node_may_be_lost() -> anyhow::Result<()> {
    live::run("repair.py")
}

#[test]
fn two_regions_of_three_nodes_lose_a_leader_and_wake_a_frozen_node_and_stay_exact() -> anyhow::Result<()> {
    live::run("playground_of_six.py")
}

#[test]
fn a_subscription_moves_to_the_other_region_and_back_and_goes_on_exactly() -> anyhow::Result<()> {
    live::run("moved_subscription.py")
}

#[test]
fn a_producer_moves_to_the_other_region_with_its_rights_schemas_and_numbers() -> anyhow::Result<()> {
    live::run("moved_producer.py")
}

#[test]
fn a_restarted_producer_loses_nothing_to_a_failback_or_an_old_disk() -> anyhow::Result<()> {
    live::run("recovery/restarted_producer.py")
}

#[test]
fn a_home_moves_to_the_other_region_and_back_under_load_and_every_message_comes_once() -> anyhow::Result<()> {
    live::run("home_moves.py")
}

#[test]
fn message_ids_keep_growing_for_a_cumulative_consumer_through_switchovers_and_a_failover() -> anyhow::Result<()> {
    live::run("ids/cumulative_consumer.py")
}

#[test]
fn a_region_is_killed_taken_over_and_comes_back_with_everything() -> anyhow::Result<()> {
    live::run("lost_region.py")
}

#[test]
fn a_newcomer_loses_a_region_and_gets_it_back_with_the_commands_that_the_playground_prints() -> anyhow::Result<()> {
    live::run("playground_lesson.py")
}

#[test]
fn two_regions_hold_the_same_messages_after_kills_and_a_freeze() -> anyhow::Result<()> {
    live::run("two_regions.py")
}

#[test]
fn each_reason_for_which_nothing_arrives_is_explained() -> anyhow::Result<()> {
    live::run("explained.py")
}

#[test]
fn doctor_trace_top_and_bundle_tell_of_a_machine_three_nodes_and_two_regions() -> anyhow::Result<()> {
    live::run("diagnosing.py")
}

#[test]
fn spans_follow_a_message_over_two_regions_and_a_stalled_collector_holds_nobody_up() -> anyhow::Result<()> {
    live::run("traced.py")
}

#[test]
fn three_regions_in_a_row_and_with_a_cut_hold_the_same() -> anyhow::Result<()> {
    live::run("three_regions.py")
}

#[test]
fn what_lags_while_a_link_is_cut_is_shown_and_regions_are_proven_equal_or_not() -> anyhow::Result<()> {
    live::run("watched_regions.py")
}

#[test]
fn topics_that_differ_between_regions_are_reported_and_block_planned_moves() -> anyhow::Result<()> {
    live::run("geo/diverged_topics.py")
}

#[test]
fn a_producer_continues_after_a_failover_from_a_primary_region_that_stops_responding() -> anyhow::Result<()> {
    live::run("geo/silent_primary.py")
}

#[test]
fn receipts_wait_for_another_region_as_long_as_the_policy_wants() -> anyhow::Result<()> {
    live::run("held_receipts.py")
}

#[test]
fn a_namespace_quota_holds_and_its_neighbour_is_unmoved() -> anyhow::Result<()> {
    live::run("quota_and_neighbour.py")
}

#[test]
fn curl_and_a_stock_websocket_client_publish_and_read_as_far_as_their_rights_and_quotas_go() -> anyhow::Result<()> {
    live::run("http_and_websocket.py")
}

#[test]
fn https_and_secure_websockets_take_certificates_and_tokens_and_no_page_of_another_site() -> anyhow::Result<()> {
    live::run("http_by_certificate.py")
}

#[test]
fn over_http_any_node_serves_any_topic() -> anyhow::Result<()> {
    live::run("http_of_three.py")
}

#[test]
fn a_certificate_login_reaches_any_owner_without_plaintext_ports() -> anyhow::Result<()> {
    live::run("web/any_owner.py")
}

#[test]
fn one_websocket_reads_topics_of_three_nodes_under_permissions_and_quotas() -> anyhow::Result<()> {
    live::run("web/several_topics.py")
}

#[test]
fn metrics_are_compressed_and_connections_announce_their_idle_time() -> anyhow::Result<()> {
    live::run("web/http_headers.py")
}

#[test]
fn the_playground_heals_after_a_cut_of_20_s_four_kills_and_a_freeze_of_15_s() -> anyhow::Result<()> {
    live::run("playground_healed.py")
}

#[test]
fn no_command_tells_anything_to_wrong_tokens() -> anyhow::Result<()> {
    live::run("wrong_tokens.py")
}

#[test]
fn no_admin_route_lets_wrong_tokens_in() -> anyhow::Result<()> {
    live::run("wrong_tokens_admin.py")
}

#[test]
fn a_revoked_right_or_token_ends_what_rests_on_it_and_a_proxy_has_two_roles() -> anyhow::Result<()> {
    live::run("revoked.py")
}

#[test]
fn every_role_of_a_token_counts_on_every_node_and_protocol() -> anyhow::Result<()> {
    live::run("security/multi_roles.py")
}

#[test]
fn tokens_of_an_issuer_are_believed_while_its_keys_are_rotated_and_after_it_is_gone() -> anyhow::Result<()> {
    live::run("openid.py")
}

#[test]
fn an_expired_token_is_renewed_or_disconnected() -> anyhow::Result<()> {
    live::run("token_expiry.py")
}

#[test]
fn bad_frames_and_commands_cost_at_most_their_connection() -> anyhow::Result<()> {
    live::run("bad_frames.py")
}

#[test]
fn ten_thousand_silent_connections_are_closed_and_disturb_nobody() -> anyhow::Result<()> {
    live::run("half_open.py")
}

#[test]
fn readers_that_take_nothing_cost_bounded_memory_and_lose_their_places() -> anyhow::Result<()> {
    live::run("slow_readers.py")
}

#[test]
fn a_start_that_cannot_succeed_names_the_cause_and_the_remedy() -> anyhow::Result<()> {
    live::run("bad_start.py")
}

#[test]
fn a_log_that_nobody_reads_ends_no_server_and_holds_none_up() -> anyhow::Result<()> {
    live::run("unread_log.py")
}

#[test]
fn signals_stop_a_server_in_order_or_not_at_all_also_as_process_one() -> anyhow::Result<()> {
    live::run("signals.py")
}

#[test]
fn the_unit_of_the_debian_package_starts_reloads_and_stops_a_server_that_tells_how_it_stands() -> anyhow::Result<()> {
    live::run("packaged.py")
}

#[test]
fn pods_of_the_helm_chart_form_a_region_and_find_each_other_when_they_move() -> anyhow::Result<()> {
    live::run("helm_chart.py")
}

#[test]
fn the_helm_chart_refuses_upgrades_that_would_fail_or_stop_the_region() -> anyhow::Result<()> {
    live::run("deploy/helm_upgrade.py")
}

#[test]
fn running_out_of_files_costs_new_connections_and_neither_messages_nor_the_server() -> anyhow::Result<()> {
    live::run("few_files.py")
}

#[test]
fn a_full_disk_refuses_publishing_and_loses_nothing() -> anyhow::Result<()> {
    live::run("full_disk.py")
}

#[test]
fn a_full_disk_of_one_node_of_three_stops_nobody_and_takes_part_again_when_freed() -> anyhow::Result<()> {
    live::run("full_disk_of_three.py")
}

#[test]
fn damaged_files_on_one_node_of_three_cost_no_acknowledged_message() -> anyhow::Result<()> {
    live::run("bitrot.py")
}

#[test]
fn a_node_that_lost_parts_of_its_log_gets_them_back_from_the_others() -> anyhow::Result<()> {
    live::run("limbo.py")
}

#[test]
fn the_admin_api_keeps_tenants_namespaces_and_policies_as_pulsar_does() -> anyhow::Result<()> {
    live::run("admin_rest.py")
}

#[test]
fn the_admin_api_works_on_topics_while_clients_use_them() -> anyhow::Result<()> {
    live::run("admin_topics.py")
}

#[test]
fn the_console_shows_and_does_everything_in_a_real_browser() -> anyhow::Result<()> {
    live::run("console.py")
}

#[test]
fn the_console_asks_other_nodes_only_with_the_rights_of_its_visitor() -> anyhow::Result<()> {
    live::run("console_doors.py")
}

#[test]
fn metrics_are_prometheus_text_with_the_names_of_dashboards() -> anyhow::Result<()> {
    live::run("metrics.py")
}

#[test]
fn a_real_prometheus_has_data_for_every_core_name() -> anyhow::Result<()> {
    live::run("scraped.py")
}

#[test]
fn every_alert_has_its_line_and_its_test_and_every_panel_its_data() -> anyhow::Result<()> {
    live::run("monitoring.py")
}

#[test]
fn a_backup_comes_back_the_same_elsewhere_and_to_a_moment() -> anyhow::Result<()> {
    live::run("backup_restore.py")
}

#[test]
fn no_limit_of_a_tenant_binds_a_backup_and_every_quota_comes_back() -> anyhow::Result<()> {
    live::run("backup/tenant_limits.py")
}

#[test]
fn many_holes_in_the_acknowledgements_survive_a_crash_reach_another_region_and_are_backed_up() -> anyhow::Result<()> {
    live::run("cursors/many_holes.py")
}

#[test]
fn catching_up_on_many_partitions_reads_and_holds_little_more_than_the_backlog() -> anyhow::Result<()> {
    live::run("cursors/wide_catch_up.py")
}

#[test]
fn backups_of_three_nodes_outlast_kills_trimming_and_each_other() -> anyhow::Result<()> {
    live::run("backup_faults.py")
}

#[test]
fn a_standby_is_backed_up_and_a_restore_replicates_only_when_asked() -> anyhow::Result<()> {
    live::run("backup_regions.py")
}

#[test]
fn backups_go_to_a_real_s3_server_and_come_back() -> anyhow::Result<()> {
    live::run("backup_s3.py")
}

#[test]
fn s3_backups_retry_resume_and_detect_archived_pieces() -> anyhow::Result<()> {
    live::run("backup/s3_faults.py")
}

#[test]
fn a_backup_that_fills_its_disk_leaves_the_earlier_ones_whole() -> anyhow::Result<()> {
    live::run("backup_full_disk.py")
}

#[test]
fn the_command_line_says_what_it_did_and_why_it_did_not() -> anyhow::Result<()> {
    live::run("admin_cli.py")
}

#[test]
fn every_admin_example_runs_and_an_export_sets_up_an_empty_region() -> anyhow::Result<()> {
    live::run("admin_verbs.py")
}

#[test]
fn encrypted_tenants_leave_no_message_on_any_disk_and_go_with_their_keys() -> anyhow::Result<()> {
    live::run("encryption.py")
}

#[test]
fn data_folders_of_older_versions_open_whole_and_go_on() -> anyhow::Result<()> {
    live::run("old_folders.py")
}

#[test]
fn three_nodes_are_upgraded_from_the_oldest_version_and_rolled_back_under_load() -> anyhow::Result<()> {
    live::run("upgrade.py")
}

#[test]
fn a_folder_and_a_node_of_a_later_version_are_refused_by_name() -> anyhow::Result<()> {
    live::run("too_new.py")
}

#[test]
fn tls_lets_in_who_proves_itself_and_takes_new_certificates_while_running() -> anyhow::Result<()> {
    live::run("tls.py")
}

#[test]
fn official_clients_of_other_languages_exchange_messages_in_clear_and_over_tls() -> anyhow::Result<()> {
    live::run("official_clients.py")
}

#[test]
fn servers_are_compared_with_stock_clients_and_half_a_run_gives_no_figure() -> anyhow::Result<()> {
    live::run("comparing.py")
}

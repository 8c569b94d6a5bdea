# For `promtool test rules`. In each case all is well for 40 minutes, and then not for 40.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="dfs", instance="a"}', values: 1+0x40 0+0x40}
    alert_rule_test: [{alertname: DfsProcessDown, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsProcessDown", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_leading{job="dfs", instance="a"}', values: 1+0x40 0+0x40}
      - {series: 'dfs_nameserver_leading{job="dfs", instance="follower"}', values: 0+0x80}
    alert_rule_test: [{alertname: DfsNoLeader, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsNoLeader", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_members{job="dfs", instance="a"}', values: 3+0x40 stale}
    alert_rule_test: [{alertname: DfsNoNameServer, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsNoNameServer", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_member_up{job="dfs", instance="a"}', values: 1+0x40 0+0x40}
    alert_rule_test: [{alertname: DfsNameServerDown, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsNameServerDown", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_critical_issues{job="dfs", instance="a"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsHealthCritical, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsHealthCritical", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_issues{job="dfs", instance="a"}', values: 0+0x40 1+0x19 stale}
      - {series: 'dfs_nameserver_issues{job="dfs", instance="b"}', values: _x61 1+0x20}  # a failover
    alert_rule_test: [{alertname: DfsHealthWarning, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsHealthWarning", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_stores_down{job="dfs", instance="a"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsStoreDown, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsStoreDown", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_store_slow{job="dfs", instance="a"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsStoreSlow, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsStoreSlow", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_chains_degraded{job="dfs", instance="a"}', values: 0+0x40 9+0x40}
    alert_rule_test: [{alertname: DfsReplicasMissing, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsReplicasMissing", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_damaged_files{job="dfs", instance="a"}', values: 0+0x40 1+0x40}
      - {series: 'dfs_nameserver_lost_blocks{job="dfs", instance="a"}', values: 0+0x40 0+0x40}
    alert_rule_test: [{alertname: DfsDataDamaged, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsDataDamaged", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_space_free_bytes{job="dfs", instance="a"}', values: 16+0x40 14+0x40}
      - {series: 'dfs_nameserver_space_bytes{job="dfs", instance="a"}', values: 100+0x40 100+0x40}
    alert_rule_test: [{alertname: DfsSpaceLow, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsSpaceLow", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_space_free_bytes{job="dfs", instance="a"}', values: 6+0x40 4+0x40}
      - {series: 'dfs_nameserver_space_bytes{job="dfs", instance="a"}', values: 100+0x40 100+0x40}
    alert_rule_test: [{alertname: DfsSpaceCritical, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsSpaceCritical", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_backup_time_seconds{job="dfs", instance="a"}', values: -86400+0x40 -172801+0x40}
    alert_rule_test: [{alertname: DfsBackupStale, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsBackupStale", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_quota_full{job="dfs", instance="a", path="/home/ann"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsQuotaNearlyFull, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsQuotaNearlyFull", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_snapshot_schedules_failing{job="dfs", instance="a"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsSnapshotScheduleFailing, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsSnapshotScheduleFailing", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_mirror_behind{job="dfs", instance="a", path="/home"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsMirrorBehind, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsMirrorBehind", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_backup_job_overdue{job="dfs", instance="a", path="/home"}', values: 0+0x40 1+0x40}
    alert_rule_test: [{alertname: DfsBackupJobOverdue, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsBackupJobOverdue", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_snapshot_held_bytes{job="dfs", instance="a"}', values: 9+0x40 11+0x40}
      - {series: 'dfs_nameserver_space_free_bytes{job="dfs", instance="a"}', values: 10+0x40 10+0x40}
    alert_rule_test: [{alertname: DfsSnapshotsHoldSpace, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsSnapshotsHoldSpace", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_http_ready{job="dfs", instance="a"}', values: 1+0x40 0+0x40}
    alert_rule_test: [{alertname: DfsGatewayNotReady, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsGatewayNotReady", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_space_free_bytes{job="dfs", instance="a"}', values: 4+0x80}
      - {series: 'dfs_nameserver_space_reclaimable_bytes{job="dfs", instance="a"}', values: 80+0x80}
      - {series: 'dfs_nameserver_space_bytes{job="dfs", instance="a"}', values: 100+0x80}
    alert_rule_test: [{alertname: DfsSpaceLow, eval_time: 80m}, {alertname: DfsSpaceCritical, eval_time: 80m}]
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_quota_full{job="dfs", instance="a", path="/home/ann"}', values: 1+0x80}
      - {series: 'dfs_nameserver_quota_full{job="dfs", instance="a", path="/home/bob"}', values: 0+0x80}
    alert_rule_test:
      - alertname: DfsQuotaNearlyFull
        eval_time: 80m
        exp_alerts:
          - exp_labels: {job: dfs, path: /home/ann, severity: warning}
            exp_annotations: {summary: /home/ann uses 95 % or more of its quota., runbook_url: "docs/operations.md#alerts"}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_class_space_free_bytes{job="dfs", instance="a", class="ssd"}', values: 16+0x40 14+0x40}
      - {series: 'dfs_nameserver_class_space_reclaimable_bytes{job="dfs", instance="a", class="ssd"}', values: 0+0x80}
      - {series: 'dfs_nameserver_class_space_bytes{job="dfs", instance="a", class="ssd"}', values: 100+0x80}
      - {series: 'dfs_nameserver_class_space_free_bytes{job="dfs", instance="a", class="hdd"}', values: 4+0x80}
      - {series: 'dfs_nameserver_class_space_reclaimable_bytes{job="dfs", instance="a", class="hdd"}', values: 80+0x80}
      - {series: 'dfs_nameserver_class_space_bytes{job="dfs", instance="a", class="hdd"}', values: 100+0x80}
    alert_rule_test: [{alertname: DfsClassSpaceLow, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsClassSpaceLow", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_class_full{job="dfs", instance="a", class="ssd"}', values: 0+0x40 1+0x40}
      - {series: 'dfs_nameserver_class_required{job="dfs", instance="a", class="ssd"}', values: 1+0x80}
      - {series: 'dfs_nameserver_class_full{job="dfs", instance="a", class="hdd"}', values: 1+0x80}
      - {series: 'dfs_nameserver_class_required{job="dfs", instance="a", class="hdd"}', values: 0+0x80}
    alert_rule_test: [{alertname: DfsClassFull, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsClassFull", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'dfs_nameserver_policy_under_replicated_bytes{job="dfs", instance="a"}', values: 0+0x40 4096+0x40}
    alert_rule_test: [{alertname: DfsPolicyNotMet, eval_time: 41m}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DfsPolicyNotMet", alertstate="firing"})', eval_time: 80m, exp_samples: [{value: 1}]}

# Prometheus alert rules for DFS. docs/operations.md has the scrape configuration.
# Only the leader exports the cluster's gauges. The rules drop `instance`, so that an alert outlasts a failover.
# Runbook links are relative to the source tree, or to /usr/share/doc/dfs.
groups:
  - name: dfs
    rules:
      - alert: DfsProcessDown
        expr: up{job=~"dfs.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A DFS process cannot be scraped.
          runbook_url: docs/operations.md#monitoring
      - alert: DfsNoLeader
        expr: max without (instance) (dfs_nameserver_leading) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No name server leads, so all calls wait.
          runbook_url: docs/high-availability.md#without-a-quorum
      - alert: DfsNoNameServer
        expr: max without (instance) (max_over_time(dfs_nameserver_members[1d]))
          unless max without (instance) (dfs_nameserver_members)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No name server can be scraped.
          runbook_url: docs/health-codes.md#name-servers
      - alert: DfsNameServerDown
        expr: max without (instance) (dfs_nameserver_member_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A name server does not answer the leader.
          runbook_url: docs/health-codes.md#name-servers
      - alert: DfsHealthCritical
        expr: max without (instance) (dfs_nameserver_critical_issues) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Data or service is unavailable; run dfs status.
          runbook_url: docs/health-codes.md
      - alert: DfsHealthWarning
        expr: max without (instance) (dfs_nameserver_issues) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The cluster needs attention; run dfs status.
          runbook_url: docs/health-codes.md
      - alert: DfsStoreDown
        expr: max without (instance) (dfs_nameserver_stores_down) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A store is offline and not in maintenance.
          runbook_url: docs/operations.md#when-a-store-is-down-or-slow
      - alert: DfsStoreSlow
        expr: max without (instance) (dfs_nameserver_store_slow) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A store is much slower than the others.
          runbook_url: docs/operations.md#when-a-store-is-down-or-slow
      - alert: DfsReplicasMissing
        expr: max without (instance) (dfs_nameserver_chains_degraded) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Some data has too few replicas.
          runbook_url: docs/health-codes.md#data
      - alert: DfsDataDamaged
        expr: max without (instance) (dfs_nameserver_damaged_files + dfs_nameserver_lost_blocks) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Some data has no readable replica.
          runbook_url: docs/operations.md#scrub-and-damaged-data
      - alert: DfsSpaceLow
        expr: >-
          min without (instance) (
            (dfs_nameserver_space_free_bytes + dfs_nameserver_space_reclaimable_bytes or dfs_nameserver_space_free_bytes)
            / dfs_nameserver_space_bytes) < 0.15
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Less than 15 % of the space is free or held by history.
          runbook_url: docs/operations.md#when-disks-are-full
      - alert: DfsSpaceCritical
        expr: >-
          min without (instance) (
            (dfs_nameserver_space_free_bytes + dfs_nameserver_space_reclaimable_bytes or dfs_nameserver_space_free_bytes)
            / dfs_nameserver_space_bytes) < 0.05
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Less than 5 % of the space is free or held by history.
          runbook_url: docs/operations.md#when-disks-are-full
      - alert: DfsClassSpaceLow
        expr: >-
          min without (instance) (
            (dfs_nameserver_class_space_free_bytes + dfs_nameserver_class_space_reclaimable_bytes)
            / dfs_nameserver_class_space_bytes) < 0.15
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Less than 15 % of the {{ $labels.class }} space is free or held by history.
          runbook_url: docs/operations.md#when-disks-are-full
      - alert: DfsClassFull
        expr: max without (instance) (dfs_nameserver_class_full * dfs_nameserver_class_required) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The {{ $labels.class }} stores are full, so writes fail where a policy names them.
          runbook_url: docs/operations.md#when-disks-are-full
      - alert: DfsPolicyNotMet
        expr: max without (instance) (dfs_nameserver_policy_under_replicated_bytes) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Some data has fewer replicas than its policy asks for; run dfs policy ls.
          runbook_url: docs/operations.md#alerts
      - alert: DfsBackupStale
        expr: time() - max without (instance) (dfs_nameserver_backup_time_seconds) > 2 * 86400
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: There is no metadata backup from the last two days.
          runbook_url: docs/operations.md#backups
      - alert: DfsQuotaNearlyFull
        expr: max without (instance) (dfs_nameserver_quota_full) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.path }} uses 95 % or more of its quota.'
          runbook_url: docs/operations.md#alerts
      - alert: DfsSnapshotScheduleFailing
        expr: max without (instance) (dfs_nameserver_snapshot_schedules_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A scheduled snapshot cannot be taken.
          runbook_url: docs/operations.md#alerts
      - alert: DfsMirrorBehind
        expr: max without (instance) (dfs_nameserver_mirror_behind) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A mirror has missed several updates.
          runbook_url: docs/operations.md#alerts
      - alert: DfsBackupJobOverdue
        expr: max without (instance) (dfs_nameserver_backup_job_overdue) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The backup of a directory is overdue.
          runbook_url: docs/operations.md#alerts
      - alert: DfsSnapshotsHoldSpace
        expr: max without (instance) (dfs_nameserver_snapshot_held_bytes / dfs_nameserver_space_free_bytes) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Snapshots may hold more space than is free.
          runbook_url: docs/operations.md#alerts
      - alert: DfsGatewayNotReady
        expr: dfs_http_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A gateway cannot reach the name server.
          runbook_url: docs/operations.md#alerts

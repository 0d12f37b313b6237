# Prometheus alert rules for Regent. The scrape job's name must start with "regent". See operations/monitoring.md.
groups:
  - name: regent
    rules:
      - alert: RegentQuorumLost
        expr: max by (cluster) (regent_etcd_has_quorum) == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: 'etcd of {{ $labels.cluster }} has no quorum. Restore the missing containers, or run regent recover.'

      - alert: RegentUnavailable
        expr: regent_gateway_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Users of {{ $labels.cluster }} cannot work. regent status --check gives the reason.'

      - alert: RegentDegraded
        expr: max by (cluster) (regent_cluster_healthy) == 0 unless on (cluster) regent_cluster_paused == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster }} has not repaired itself. Run regent status.'

      - alert: RegentPaused
        expr: max by (cluster) (regent_cluster_paused) == 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster }} is still paused and will not fail over. Run regent resume.'

      - alert: RegentFrequentFailovers
        expr: round(sum by (cluster) (increase(regent_failovers_total[30m]))) >= 3
        labels: { severity: warning }
        annotations:
          summary: 'Jupyter of {{ $labels.cluster }} keeps moving, which can restart kernels. Check the CPU load and the network.'

      - alert: RegentStorageReplicaOffline
        expr: max by (cluster, host) (regent_storage_replica_online) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The storage replica on {{ $labels.host }} of {{ $labels.cluster }} is offline. Run regent status.'

      - alert: RegentStorageHealPending
        expr: max by (cluster) (regent_storage_heal_pending_entries) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Files of {{ $labels.cluster }} still lack a copy on a replica. regent status shows the recovery, and any offline replica.'

      - alert: RegentStorageNearlyFull
        expr: min by (cluster) (regent_storage_free_bytes / regent_storage_size_bytes) < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The storage of {{ $labels.cluster }} has less than 15% free. Delete files, or raise storage-size.'

      - alert: RegentEtcdNearQuota
        expr: max by (cluster) (regent_etcd_used_bytes) / max by (cluster) (regent_etcd_quota_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'etcd of {{ $labels.cluster }} uses over 80% of its quota. Delete keys, or raise etcd-quota.'

      - alert: RegentBackupOverdue
        expr: time() - max by (cluster) (regent_backup_last_success_timestamp_seconds) > 2 * max by (cluster) (regent_backup_interval_seconds)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster }} has no backup from the last two intervals. Run regent backup to see the error.'

      - alert: RegentJobFailed
        expr: max by (cluster) (regent_jobs_failing + regent_jobs_blocked) > 0 or time() - max by (cluster) (regent_job_last_failure_timestamp_seconds) < 3600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A job of {{ $labels.cluster }} failed, was lost or was missed. Run regent status, and regent jobs list.'

      - alert: RegentCertificateExpiring
        expr: regent_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The TLS certificate of {{ $labels.cluster }} has less than 14 days left. Replace it, and check the log for a rejected file.'

      - alert: RegentNoActiveDaemon
        expr: max by (cluster) (regent_daemon_active) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No daemon of {{ $labels.cluster }} is active, so nothing is repaired. Check the infra etcd.'

      - alert: RegentCollectorFailing
        expr: regent_collector_success == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Some {{ $labels.collector }} metrics of {{ $labels.cluster }} are missing. Check the daemon log.'

      - alert: RegentTargetDown
        expr: up{job=~"regent.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The daemon or gateway at {{ $labels.instance }} is not responding.'

  # Only a cluster that was installed with regent deploy has these metrics.
  - name: regent-servers
    rules:
      - alert: RegentHostDown
        expr: max by (cluster, host) (regent_host_up) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.host }} of {{ $labels.cluster }} is unreachable. Restore it, or replace it in the host list and deploy again.'

      - alert: RegentServiceDown
        expr: max by (cluster, host, service) (regent_host_service_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A service of {{ $labels.cluster }} is down. Run regent logs {{ $labels.host }}/{{ $labels.service }}.'

      - alert: RegentRedundancyLost
        expr: max by (cluster) (regent_redundant) == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'The next host failure can stop {{ $labels.cluster }}. regent status gives the cause and the fix.'

      - alert: RegentFloatingAddress
        expr: max by (cluster) (regent_floating_address_holders) != 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} hosts hold the floating address of {{ $labels.cluster }}. Run regent logs keepalived.'

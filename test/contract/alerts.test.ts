/** The shipped alert rules, evaluated by promtool. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { rules, rulesFile, serverRules } from '../support/alert-rules.ts';

interface Case {
  /** One sample per minute. The cluster `bad` must alert; the others come close and must not. */
  readonly series: Readonly<Record<string, string>>;
  readonly firesAtMinute: number;
}

const cases: Readonly<Record<string, Case>> = {
  RegentQuorumLost: {
    series: { 'regent_etcd_has_quorum{cluster="bad"}': '1 0 0', 'regent_etcd_has_quorum{cluster="electing"}': '1 0 1' },
    firesAtMinute: 2,
  },
  RegentUnavailable: {
    series: { 'regent_gateway_ready{cluster="bad"}': '1 0 0', 'regent_gateway_ready{cluster="failover"}': '1 0 1' },
    firesAtMinute: 2,
  },
  RegentDegraded: {
    series: {
      'regent_cluster_healthy{cluster="bad"}': '0x10',
      'regent_cluster_paused{cluster="bad"}': '0x10',
      'regent_cluster_healthy{cluster="paused"}': '0x10',
      'regent_cluster_paused{cluster="paused"}': '1x10',
      'regent_cluster_healthy{cluster="repaired"}': '0x5 1x5',
    },
    firesAtMinute: 10,
  },
  RegentPaused: {
    series: { 'regent_cluster_paused{cluster="bad"}': '1x360', 'regent_cluster_paused{cluster="resumed"}': '1x300 0x60' },
    firesAtMinute: 360,
  },
  RegentFrequentFailovers: {
    series: {
      'regent_failovers_total{cluster="bad",instance="a"}': '0x30 1 2 0 0',
      'regent_failovers_total{cluster="bad",instance="b"}': '0x30 0 0 0 1',
      'regent_failovers_total{cluster="twice"}': '7x30 8 9 9 9',
    },
    firesAtMinute: 34,
  },
  RegentStorageReplicaOffline: {
    series: {
      'regent_storage_replica_online{cluster="bad",host="a"}': '0x5',
      'regent_storage_replica_online{cluster="bad",host="b"}': '1x5',
      'regent_storage_replica_online{cluster="reboot",host="a"}': '0x3 1 1',
    },
    firesAtMinute: 5,
  },
  RegentStorageHealPending: {
    series: {
      'regent_storage_heal_pending_entries{cluster="bad",host="a"}': '4x15',
      'regent_storage_heal_pending_entries{cluster="bad",host="b"}': '0x15',
      'regent_storage_heal_pending_entries{cluster="healed"}': '90x10 0x5',
    },
    firesAtMinute: 15,
  },
  RegentStorageNearlyFull: {
    series: {
      'regent_storage_free_bytes{cluster="bad"}': '14x5',
      'regent_storage_size_bytes{cluster="bad"}': '100x5',
      'regent_storage_free_bytes{cluster="above"}': '16x5',
      'regent_storage_size_bytes{cluster="above"}': '100x5',
    },
    firesAtMinute: 5,
  },
  RegentEtcdNearQuota: {
    series: {
      'regent_etcd_used_bytes{cluster="bad",slot="0"}': '81x5',
      'regent_etcd_quota_bytes{cluster="bad"}': '100x5',
      'regent_etcd_used_bytes{cluster="below",slot="0"}': '79x5',
      'regent_etcd_used_bytes{cluster="below",slot="1"}': '79x5',
      'regent_etcd_quota_bytes{cluster="below"}': '100x5',
    },
    firesAtMinute: 5,
  },
  RegentBackupOverdue: {
    series: {
      'regent_backup_last_success_timestamp_seconds{cluster="bad"}': '0x151',
      'regent_backup_interval_seconds{cluster="bad"}': '3600x151',
      'regent_backup_last_success_timestamp_seconds{cluster="missed-one"}': '0x120 7200x30',
      'regent_backup_interval_seconds{cluster="missed-one"}': '3600x151',
      'regent_backup_last_success_timestamp_seconds{cluster="unscheduled"}': '0x151',
    },
    firesAtMinute: 151,
  },
  RegentJobFailed: {
    series: {
      'regent_jobs_failing{cluster="bad"}': '0x61',
      'regent_jobs_blocked{cluster="bad"}': '0x61',
      'regent_job_last_failure_timestamp_seconds{cluster="bad"}': '-9999x59 3600 3600',
      'regent_job_last_failure_timestamp_seconds{cluster="long ago"}': '-3600x61',
    },
    firesAtMinute: 61,
  },
  RegentCertificateExpiring: {
    series: {
      'regent_certificate_expiry_timestamp_seconds{cluster="bad"}': `${13 * 86_400}x10`,
      'regent_certificate_expiry_timestamp_seconds{cluster="later"}': `${15 * 86_400}x10`,
    },
    firesAtMinute: 10,
  },
  RegentNoActiveDaemon: {
    series: {
      'regent_daemon_active{cluster="bad"}': '1 0 0',
      'regent_daemon_active{cluster="takeover",instance="a"}': '1 0 0',
      'regent_daemon_active{cluster="takeover",instance="b"}': '0 1 1',
    },
    firesAtMinute: 2,
  },
  RegentCollectorFailing: {
    series: { 'regent_collector_success{cluster="bad"}': '0x10', 'regent_collector_success{cluster="brief"}': '0 1x9' },
    firesAtMinute: 10,
  },
  RegentTargetDown: {
    series: { 'up{job="regent",cluster="bad"}': '1 0 0', 'up{job="regent",cluster="restart"}': '1 0 1', 'up{job="node"}': '0 0 0' },
    firesAtMinute: 2,
  },
  RegentHostDown: {
    series: {
      'regent_host_up{cluster="bad",host="a"}': '0x2',
      'regent_host_up{cluster="bad",host="b"}': '1x2',
      'regent_host_up{cluster="reboot",host="a"}': '0 0 1',
    },
    firesAtMinute: 2,
  },
  RegentServiceDown: {
    series: {
      'regent_host_service_up{cluster="bad",service="a"}': '0x5',
      'regent_host_service_up{cluster="bad",service="b"}': '1x5',
      'regent_host_service_up{cluster="restart",service="a"}': '0 1x4',
    },
    firesAtMinute: 5,
  },
  RegentRedundancyLost: {
    series: { 'regent_redundant{cluster="bad"}': '0x10', 'regent_redundant{cluster="healed"}': '0x8 1 1' },
    firesAtMinute: 10,
  },
  RegentFloatingAddress: {
    series: { 'regent_floating_address_holders{cluster="bad"}': '1 0 2', 'regent_floating_address_holders{cluster="moved"}': '1 0 1' },
    firesAtMinute: 2,
  },
};

test('every alert fires on time, and only for the affected cluster', () => {
  assert.deepEqual(
    [...rules, ...serverRules].map(({ alert }) => alert),
    Object.keys(cases),
  );
  const tests = Object.entries(cases).map(([alert, { series, firesAtMinute }]) => {
    const expr = `count by (cluster) (ALERTS{alertname="${alert}",alertstate="firing"})`;
    return {
      interval: '1m',
      input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
      promql_expr_test: [
        { expr, eval_time: `${firesAtMinute - 1}m`, exp_samples: [] },
        { expr, eval_time: `${firesAtMinute}m`, exp_samples: [{ labels: '{cluster="bad"}', value: 1 }] },
      ],
    };
  });
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-alerts-'));
  const file = join(folder.path, 'tests.yml');
  writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], evaluation_interval: '1m', tests }));
  const { status, stdout, stderr, error } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  assert.equal(status, 0, error?.message ?? stdout + stderr);
});

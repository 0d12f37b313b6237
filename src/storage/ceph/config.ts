/** Ceph's configuration. The share's guarantees rest on these values, so repeat the fault tests after any change. */
import { join } from 'node:path';
import { daemonPorts } from '../../domain/storage/ports.ts';
import { keyringFile, monitorAddress, replicaCount, replicasOf, socketFile, type CephHost } from './host.ts';

/** Above this share of a store, writes fail. The rest is for its database, and for the writes that deleting needs. */
export const fullRatio = 0.8;

const security = {
  ms_cluster_mode: 'secure',
  ms_service_mode: 'secure',
  ms_client_mode: 'secure',
  ms_bind_msgr1: false,
  auth_allow_insecure_global_id_reclaim: false,
  ms_bind_port_min: daemonPorts.first,
  ms_bind_port_max: daemonPorts.last,
};

const durability = {
  osd_pool_default_size: replicaCount,
  osd_pool_default_min_size: 2,
  // A write or a change of a folder returns only once it is on the replicas' disks.
  client_oc: false,
  mds_early_reply: false,
  // With the kernel's cache, a file's pages can outlive another host's write.
  fuse_disable_pagecache: true,
  // An evicted client fails until the keeper replaces it.
  client_reconnect_stale: false,
  client_acl_type: 'posix_acl',
  client_dirsize_rbytes: false,
  // No folder can have a file of this name, which is `.snap` by default.
  client_snapdir: '.ceph-snapshots-of-this-folder',
  fuse_require_active_mds: false,
};

const capacity = {
  mon_osd_full_ratio: fullRatio,
  mon_osd_backfillfull_ratio: fullRatio,
  mon_osd_nearfull_ratio: 0.7,
  // Otherwise no restarted replica catches up while a store is full, so the stores could not grow in turn. It only gets what they hold.
  osd_debug_skip_full_check_in_recovery: true,
  // A store aborts if its host's disk has no room for a block.
  bluestore_block_preallocate_file: true,
  // By default, a monitor does not start with less than 5 % of its disk free, however much that is.
  mon_data_avail_crit: -1,
  // Each host has a copy of everything, so there is nowhere to move a lost one.
  mon_osd_down_out_interval: 0,
  osd_crush_initial_weight: 1,
  // On a disk that seems to rotate, as most virtual ones do, Ceph would recover only ten objects per second.
  osd_recovery_sleep_hdd: 0,
  osd_recovery_sleep_degraded_hdd: 0,
};

/** In seconds. With Ceph's defaults, a power cut pauses the share for minutes. */
const timeouts = {
  mon_lease: 1,
  mon_lease_renew_interval_factor: 0.3,
  mon_election_timeout: 1,
  mon_tick_interval: 1,
  paxos_propose_interval: 0.05,
  paxos_min_wait: 0.01,
  mon_client_ping_interval: 0.5,
  mon_client_ping_timeout: 2,
  mon_client_hunt_interval: 1,
  mon_client_hunt_interval_backoff: 1,
  ms_max_backoff: 1,
  osd_heartbeat_interval: 1,
  osd_heartbeat_grace: 3,
  osd_mon_report_interval: 1,
  mon_osd_adjust_heartbeat_grace: false,
  osd_max_markdown_count: 1_000,
  mds_beacon_interval: 0.5,
  mds_beacon_grace: 4,
  mds_beacon_mon_down_grace: 0,
  // The first access to a file that another host has written waits for the next tick, which flushes the journal.
  mds_tick_interval: 0.025,
  mds_reconnect_timeout: 3,
  mds_cap_revoke_eviction_timeout: 10,
  objecter_timeout: 1,
  objecter_tick_interval: 0.5,
};

/** Ceph otherwise formats many messages of these subsystems, only to keep them in memory for a crash report. */
const busySubsystems = 'ms auth asok throttle finisher perfcounter timer osd optracker bluestore bluefs bdev rocksdb mon monc paxos'
  .concat(' objecter filer journaler client mds mds_locker mds_log mds_balancer')
  .split(' ');

const footprint = {
  bluestore_cache_autotune: false,
  bluestore_cache_size: '128M',
  bluestore_debug_enforce_settings: 'ssd',
  mds_cache_memory_limit: '256M',
  ms_async_op_threads: 1,
  osd_op_queue: 'wpq',
  osd_op_num_shards: 1,
  osd_enable_op_tracker: false,
  osd_pool_default_pg_autoscale_mode: 'off',
  // Neither a manager nor any plugin is installed.
  mgr_initial_modules: '',
  osd_erasure_code_plugins: '',
  osd_extblkdev_plugins: '',
  osd_open_classes_on_start: false,
  log_to_file: false,
  log_to_stderr: false,
  mon_cluster_log_to_file: false,
  mon_health_to_clog: false,
  ...Object.fromEntries(busySubsystems.map((name) => [`debug_${name}`, '0/0'])),
};

const section = (name: string, values: object): string =>
  `[${name}]\n${Object.entries(values)
    .map(([option, value]) => `${option} = ${value}\n`)
    .join('')}`;

/** The part of the configuration that takes a restart to change. */
export const tuning: string = section('global', { ...security, ...durability, ...capacity, ...timeouts, ...footprint });

export function configOf(host: CephHost): string {
  const { id, self, folders } = host;
  const own = {
    fsid: id,
    mon_host: replicasOf(host).map(monitorAddress).join(),
    keyring: keyringFile(host),
    run_dir: folders.run,
    crash_dir: '',
    // The plugins of a Ceph that the host has installed would not match.
    plugin_dir: folders.programs,
    osd_class_dir: folders.programs,
    mon_data: join(folders.data, 'mon'),
    osd_data: join(folders.data, 'osd'),
    mds_data: folders.run,
    // The hosts of a local cluster have one host name.
    crush_location: `root=default host=replica${self.replica}`,
  };
  const addresses = { public_addr: self.address, cluster_addr: self.address };
  return [
    section('global', own) + tuning.replace('[global]\n', ''),
    section('mon', { admin_socket: socketFile(host, 'mon'), public_addrv: monitorAddress(self) }),
    section('osd', { admin_socket: socketFile(host, 'osd'), ...addresses }),
    section('mds', { admin_socket: socketFile(host, 'mds'), ...addresses }),
    section('client.share', { admin_socket: socketFile(host, 'client') }),
    section('client.admin', { admin_socket: '', client_mount_timeout: 4, rados_mon_op_timeout: 10, rados_osd_op_timeout: 3 }),
  ].join('\n');
}

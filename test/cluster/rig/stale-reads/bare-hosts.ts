/** Three hosts that run only the servers' storage, with its scripts, options and TLS, in namespaces that end with this process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { issueCertificate, makeTlsAuthority } from '../../../../src/adapters/tls/authority.ts';
import { volumeOptions } from '../../../../src/storage/gluster.ts';
import { hostSubject } from '../../../../src/modes/servers/parts/certificates.ts';
import { serverVolumeOptions } from '../../../../src/modes/servers/parts/gluster/volume.ts';
import { clientOptions } from '../../../../src/modes/servers/parts/share.ts';
import { glusterdConfig } from '../../../../src/modes/servers/parts/storage.ts';
import { command } from '../../../../src/util/process.ts';
import { shellQuote } from '../../../../src/util/shell.ts';
import { closeInput } from '../../../servers/hosts/site/namespace.ts';
import { within } from '../../../support/deadline.ts';
import { allHosts, awaitConnections, eventually, type ShareHosts } from './cases.ts';

export const storageSource: string = join(import.meta.dirname, '../../../../src/storage');
const scripts = join(storageSource, '../bin');

export const addressOf = (host: number): string => `10.9.9.${host + 1}`;

/**
 * A script starts in its host's folder, which has `enter`, `run`, `data`, and `NAME.pid` and `NAME.log` for each service. Programs in `bin`
 * come first on the PATH.
 */
export interface BareHosts extends ShareHosts {
  /** Mounts the share again, by default as this release does. */
  remount(host: number, release?: '0.5.0'): Promise<void>;
}

export const brickPid = '$(cat run/gluster/vols/share/*.pid)';

const start = (service: string, line: string): string => `setsid ${line} >>${service}.log 2>&1 </dev/null & echo $! >${service}.pid`;
const stop = (service: string): string => `[ ! -e ${service}.pid ] || kill -KILL -- -$(<${service}.pid) || true; rm -f ${service}.pid`;
const startGlusterd = start('glusterd', './enter glusterd --no-daemon --volfile=$PWD/glusterd.vol --log-level=WARNING --log-file=-');
const startSupervisor = start('bricks', `bash ${storageSource}/gluster_guards/keep-bricks.sh $PWD/run share $PWD/enter`);

function writeHostFiles(root: string): void {
  const authority = makeTlsAuthority('test');
  writeFileSync(join(root, 'ca'), authority.certificate);
  for (const host of allHosts) {
    const folder = join(root, String(host));
    mkdirSync(join(folder, 'data/brick'), { recursive: true });
    const own = issueCertificate(authority, { subject: hostSubject, names: [addressOf(host)], uses: ['server', 'client'] });
    writeFileSync(join(folder, 'pem'), own.certificate + own.privateKey);
    writeFileSync(join(folder, 'glusterd.vol'), glusterdConfig(addressOf(host)));
    const enter = `bash ${scripts}/enter-gluster.sh ${folder}/data ${folder}/run ${root}/ca ${folder}/pem`;
    writeFileSync(join(folder, 'enter'), `#!/bin/sh\nexec unshare --mount --propagation=unchanged ${enter} "$@"\n`, { mode: 0o700 });
  }
}

export async function createBareHosts(cleanup: AsyncDisposableStack): Promise<BareHosts> {
  // /tmp may be in memory, which would hide the races of a synchronous brick.
  const root = mkdtempSync('/var/tmp/regent-hosts-');
  cleanup.defer(() => rmSync(root, { recursive: true, force: true }));
  writeHostFiles(root);
  const init = `
    mount -t tmpfs private /run; mkdir -p /var/lib/glusterd /var/log/glusterfs
    ip link add switch up type bridge
    for k in 0 1 2; do ip netns add host$k; ip link add port$k up master switch type veth peer name eth netns host$k; done
    # GlusterFS recognizes its own brick by the hostname, and prefers it for reads and as the source of a heal.
    for k in 0 1 2; do touch /run/uts$k; unshare --uts=/run/uts$k hostname host$k; done
    echo; cat; :`;
  const holder = spawn('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'bash', '--norc', '-ec', init], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  cleanup.defer(() => closeInput(holder));
  await within('the namespaces exist', once(holder.stdout, 'data'));

  const enter = (host: number): readonly string[] => [
    `--target=${holder.pid}`,
    '--mount',
    `--pid=/proc/${holder.pid}/ns/pid_for_children`,
    `--net=/proc/${holder.pid}/root/run/netns/host${host}`,
    `--uts=/proc/${holder.pid}/root/run/uts${host}`,
  ];
  const sh = (host: number, script: string): Promise<string> =>
    command('nsenter', [...enter(host), 'bash', '--norc', '-ec', `cd ${root}/${host}; PATH=$PWD/bin:$PATH\n${script}`], {
      timeoutMs: 180_000,
    });
  const drop = (...others: readonly number[]): string =>
    others.map((other) => `iptables -A INPUT -s ${addressOf(other)} -j DROP; iptables -A OUTPUT -d ${addressOf(other)} -j DROP`).join('; ');

  const hosts: BareHosts = {
    share: (host) => `${root}/${host}/storage/share`,
    brick: (host) => `${root}/${host}/data/brick/data`,
    sh,
    spawn: (host, argv) => spawn('nsenter', [...enter(host), ...argv], { stdio: ['pipe', 'pipe', 'inherit'] }),
    async remount(host, release) {
      const servers = allHosts.map((k) => addressOf((host + k) % 3)).join(' ');
      const client = `$PWD/enter glusterfs ${clientOptions({ shareCache: '1s' }).map(shellQuote).join(' ')}`;
      const launcher =
        release === undefined
          ? `env SERVERS='${servers}' bash ${scripts}/mount-share.sh gluster $PWD/storage`
          : `bash ${storageSource}/gluster_guards/start-client.sh 24007 '${servers}' $PWD/storage/share`;
      await sh(host, `${stop('share')}; bash ${scripts}/mount-share.sh prepare $PWD/storage; ${start('share', `${launcher} ${client}`)}`);
      await eventually(hosts, host, 'test -d storage/share/.meta');
    },
    async killBrick(host) {
      await eventually(hosts, host, 'test -s data/glusterd/regent-vols');
      await sh(host, `${stop('bricks')}; kill -KILL ${brickPid}`);
    },
    startBrick: async (host) => {
      await sh(host, startSupervisor);
    },
    signalHealer: async (host, signal) => {
      await sh(host, `kill -${signal} $(cat run/gluster/shd/share/*.pid)`);
    },
    async partition(one, other) {
      await sh(one, `iptables -A INPUT -s ${addressOf(other)} -j DROP`);
      await sh(other, `iptables -A INPUT -s ${addressOf(one)} -j DROP`);
    },
    async reconnect() {
      for (const host of allHosts) await sh(host, 'iptables --flush');
    },
    async cutPower(host) {
      const services = ['share', 'bricks', 'glusterd'].map(stop).join('; ');
      await sh(host, `${drop(...allHosts)}; ${services}; kill -KILL $(cat run/gluster/*/share/*.pid); rm -r run/gluster/{vols,shd}`);
    },
    async boot(host) {
      await sh(host, `iptables --flush; ${startGlusterd}; ${startSupervisor}`);
      await hosts.remount(host);
    },
  };

  for (const host of allHosts) {
    const network = `ip link set lo up; ip link set eth up; ip address add ${addressOf(host)}/24 dev eth`;
    await sh(host, `${network}; chattr +S data/brick || true; ./enter true; ${startGlusterd}`);
  }
  for (const host of allHosts) await eventually(hosts, host, 'test -S run/glusterd.socket');
  const options = { ...volumeOptions({ brickDisksMib: [1_000, 1_000, 1_000], clients: ['10.9.9.*'] }), ...serverVolumeOptions };
  for (const step of [
    `peer probe ${addressOf(1)}`,
    `peer probe ${addressOf(2)}`,
    `volume create share replica 3 ${allHosts.map((host) => `${addressOf(host)}:${hosts.brick(host)}`).join(' ')} force`,
    `volume set share ${Object.entries(options).flat().map(shellQuote).join(' ')}`,
    'volume start share',
  ])
    await eventually(hosts, 0, `./enter gluster --mode=script ${step}`);
  await Promise.all(allHosts.flatMap((host) => [hosts.startBrick(host), hosts.remount(host)]));
  await awaitConnections(hosts);
  return hosts;
}

/**
 * A site that Regent did not set up: ZooKeeper, etcd and a Mesos master, four agents with Calico, and two hosts for Regent. It has no route
 * to anything else. Mesos gets only the flags of docs/operations/existing-cluster.md, and calicoctl writes Calico's resources.
 */
import assert from 'node:assert/strict';
import { existsSync, globSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { launcherWithoutSysrq } from '../../../../src/host/apache-mesos.ts';
import { cacheDirectory } from '../../../../src/host/image/image.ts';
import { zooKeeperProgram } from '../../../../src/host/zookeeper.ts';
import { tryRead } from '../../../../src/util/files.ts';
import { command } from '../../../../src/util/process.ts';
import { scheduleCleanup } from '../../../support/cleanup.ts';
import { until } from '../../../support/deadline.ts';
import { find } from '../mesos-commands.ts';
import { Host, type Service } from './host.ts';

export const agentNames = ['agent1', 'agent2', 'agent3', 'agent4'] as const;
export type AgentName = (typeof agentNames)[number];
const hostNames = ['master', 'ops1', 'ops2', ...agentNames] as const;
export type HostName = (typeof hostNames)[number];

export const addressOf = (name: HostName): string => `172.29.0.${10 + hostNames.indexOf(name)}`;
/** Each agent has its own pool, so that static routes can replace BGP. */
export const poolOf = (name: AgentName): string => `172.30.${agentNames.indexOf(name)}.0/24`;
export const etcdUrl = `http://${addressOf('master')}:2379`;
export const mesosUrl = 'zk://master:2181/mesos';

const isolators = 'filesystem/linux,docker/runtime,network/cni,namespaces/pid,namespaces/ipc,linux/capabilities,linux/nnp';
const controllers = ['cpu', 'cpuacct', 'memory', 'pids', 'freezer'];
const datastore = ['env', 'DATASTORE_TYPE=etcdv3', `ETCD_ENDPOINTS=${etcdUrl}`];

const programIn = (variable: string, pattern: string): string => {
  const folder = process.env[variable] ?? assert.fail(`${variable} is not set`);
  return resolve(folder, find(folder, pattern));
};

// The containers' processes may outlast the hosts' first processes for a moment.
const remove = `for _ in $(seq 100); do find /sys/fs/cgroup/*/"$1" -depth -type d -delete; ls -d /sys/fs/cgroup/*/"$1" || break; sleep 0.2; done
  rm -rf --one-file-system "$2"`;

export class OwnSite implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'regent-own-site-'));
  readonly #cgroups = basename(this.folder);
  readonly #remove = scheduleCleanup(remove, [this.#cgroups, this.folder]);
  readonly #hosts = new Map<string, Host>();
  readonly #mesos = new Map<HostName, Service>();
  readonly #programs = dirname(programIn('REGENT_TEST_MESOS', '{,usr/}{sbin,bin}/mesos-agent'));
  readonly #libraries = `LD_LIBRARY_PATH=${join(this.#programs, '../lib')}`;

  host(name: HostName): Host {
    return this.#hosts.get(name) ?? assert.fail(`${name} is not running`);
  }

  async start(): Promise<void> {
    for (const folder of ['share', 'images', 'launchers', 'plugins']) mkdirSync(join(this.folder, folder));
    this.#linkPrograms();
    await this.#connectHosts();
    await this.#startDatastores();
    await this.#startCalico();
    await this.startMaster();
    for (const name of agentNames) {
      for (const controller of controllers) mkdirSync(join('/sys/fs/cgroup', controller, this.#cgroups, name), { recursive: true });
      await this.mountShare(name);
      await this.startAgent(name);
    }
    await this.agentsAreActive();
  }

  mountShare(name: AgentName): Promise<unknown> {
    return this.host(name).sh(`mkdir -p /srv/regent/share; mount --bind ${this.folder}/share /srv/regent/share`);
  }

  addImage(tag: string, archive: string): void {
    symlinkSync(archive, join(this.folder, 'images', `${tag}.tar`));
  }

  calicoctl(args: readonly string[], input?: string): Promise<string> {
    const program = programIn('REGENT_TEST_CALICO', '{calicoctl,bin/calicoctl/calicoctl-linux-amd64}');
    return this.host('master').must([...datastore, program, '--allow-version-mismatch', ...args], input);
  }

  apply(kind: string, name: string, spec: object): Promise<string> {
    return this.calicoctl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'projectcalico.org/v3', kind, metadata: { name }, spec }));
  }

  /** Starts or restarts the master. */
  startMaster(...flags: readonly string[]): Promise<Service> {
    return this.#startMesos('master', 'mesos-master', [`--zk=${mesosUrl}`, '--quorum=1', ...flags]);
  }

  /** Starts or restarts an agent. */
  startAgent(name: AgentName, ...flags: readonly string[]): Promise<Service> {
    this.host(name).write('/srv/logins', JSON.stringify({ credentials: [{ principal: 'regent', secret: 'secret' }] }));
    const authentication = ['--authenticate_http_readonly', '--authenticate_http_readwrite', '--http_credentials=/srv/logins'];
    return this.startOpenAgent(name, ...authentication, ...flags);
  }

  /** The same without HTTP authentication, which is Mesos' default. */
  startOpenAgent(name: AgentName, ...flags: readonly string[]): Promise<Service> {
    return this.#startMesos(name, 'mesos-agent', [
      `--master=${mesosUrl}`,
      '--resources=cpus:2;mem:4096;disk:8192',
      '--no-systemd_enable_support',
      `--cgroups_root=${this.#cgroups}/${name}`,
      `--launcher_dir=${this.folder}/launchers`,
      `--executor_environment_variables=${JSON.stringify(Object.fromEntries([this.#libraries.split('=')]))}`,
      '--containerizers=mesos',
      '--launcher=linux',
      '--image_providers=docker',
      `--docker_registry=${this.folder}/images`,
      '--docker_store_dir=/var/lib/images',
      `--isolation=${isolators},cgroups/cpu,cgroups/mem,cgroups/pids`,
      '--network_cni_config_dir=/srv/cni',
      `--network_cni_plugins_dir=${this.folder}/plugins`,
      '--executor_registration_timeout=2mins',
      ...flags,
    ]);
  }

  /** Reads an endpoint of the master; `null` while it does not answer. */
  async askMaster<Answer>(path: string): Promise<Answer | null> {
    const script = `const r = await fetch('http://master:5050${path}'); if (r.ok) console.log(await r.text()); else process.exit(1)`;
    const { exitCode, stdout } = await this.host('master').run([process.execPath, '-e', script]);
    return exitCode === 0 ? (JSON.parse(stdout) as Answer) : null;
  }

  agentsAreActive(): Promise<unknown> {
    const count = async (): Promise<number | undefined> =>
      (await this.askMaster<{ slaves: { active: boolean }[] }>('/slaves'))?.slaves.filter(({ active }) => active).length;
    return until('all agents are active', async () => (await count()) === agentNames.length, 90_000, 500);
  }

  /** Kills every process of a container at once. */
  killContainer(id: string): void {
    const files = globSync(`/sys/fs/cgroup/freezer/${this.#cgroups}/*/${id}/**/cgroup.procs`);
    const pids = files.flatMap((file) => tryRead(file)?.match(/\d+/g) ?? []);
    assert.notDeepEqual(pids, []);
    for (const pid of pids) {
      try {
        process.kill(Number(pid), 'SIGKILL');
      } catch {
        // It died with the first process of its container.
      }
    }
  }

  /** The end of every service's output. */
  logs(): string {
    const files = globSync('*/*.log', { cwd: this.folder }).toSorted();
    return files.map((file) => `${file}:\n${tryRead(join(this.folder, file))?.split('\n').slice(-12).join('\n')}`).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#hosts.values().map((host) => host.powerOff()));
    await this.#remove();
  }

  #linkPrograms(): void {
    const launcher = programIn('REGENT_TEST_MESOS', '{,usr/}libexec/mesos/mesos-containerizer');
    const needsWrapper = !existsSync('/proc/sysrq-trigger');
    for (const program of globSync(join(dirname(launcher), '*'))) {
      const link = join(this.folder, 'launchers', basename(program));
      if (program === launcher && needsWrapper) writeFileSync(link, launcherWithoutSysrq(launcher), { mode: 0o755 });
      else symlinkSync(program, link);
    }
    const plugin = programIn('REGENT_TEST_CALICO', '{,bin/,bin/cni/}calico');
    for (const name of ['calico', 'calico-ipam']) symlinkSync(plugin, join(this.folder, 'plugins', name));
  }

  async #connectHosts(): Promise<void> {
    const hostsFile = ['127.0.0.1 localhost', ...hostNames.map((name) => `${addressOf(name)} ${name}`), ''].join('\n');
    for (const name of hostNames) this.#hosts.set(name, await Host.boot(name, join(this.folder, name), hostsFile));
    const lan = await Host.boot('lan', join(this.folder, 'lan'), hostsFile);
    this.#hosts.set('lan', lan);
    await lan.sh('ip link add lan up type bridge');
    for (const name of hostNames) {
      const host = this.host(name);
      await command('ip', `link add name ${name} netns ${lan.pid} type veth peer name eth0 netns ${host.pid}`.split(' '));
      await lan.sh(`ip link set dev ${name} master lan up`);
      await host.sh(`ip address add ${addressOf(name)}/24 dev eth0; ip link set eth0 up; echo 1 >/proc/sys/net/ipv4/ip_forward`);
      // Calico's proxy ARP needs a default route. The master has none, so nothing leaves the site.
      if (name !== 'master') await host.sh(`ip route add default via ${addressOf('master')}`);
      for (const agent of agentNames) if (agent !== name) await host.sh(`ip route add ${poolOf(agent)} via ${addressOf(agent)}`);
    }
    await this.host('master').sh('echo 0 >/proc/sys/net/ipv4/ip_forward');
  }

  async #startDatastores(): Promise<void> {
    const master = this.host('master');
    const urls = [`--listen-client-urls=${etcdUrl}`, `--advertise-client-urls=${etcdUrl}`];
    const etcd = master.start('etcd', [join(cacheDirectory(), 'bin/etcd'), '--data-dir=/var/lib/etcd', ...urls]);
    master.write('/srv/zoo.cfg', 'tickTime=2000\ndataDir=/var/lib/zookeeper\nclientPort=2181\nadmin.enableServer=false\n');
    master.start('zookeeper', zooKeeperProgram('/srv/zoo.cfg').command);
    await until('etcd serves', () => etcd.log().includes('serving client traffic'), 60_000, 100);
  }

  async #startCalico(): Promise<void> {
    const felix = [programIn('REGENT_TEST_CALICO', '{,bin/}calico-felix')];
    const settings = {
      DATASTORETYPE: 'etcdv3',
      ETCDENDPOINTS: etcdUrl,
      // With the default, Drop, an executor cannot register with its agent.
      DEFAULTENDPOINTTOHOSTACTION: 'RETURN',
      IPTABLESBACKEND: 'nft',
      IPV6SUPPORT: false,
      XDPENABLED: false,
      DebugSkipCTLBCleanup: true,
      USAGEREPORTINGENABLED: false,
      LOGSEVERITYSYS: 'none',
      LOGSEVERITYSCREEN: 'Warning',
    };
    for (const name of agentNames) {
      await this.apply('IPPool', name, { cidr: poolOf(name), ipipMode: 'Never', vxlanMode: 'Never', natOutgoing: true });
      await this.apply('Node', name, { bgp: { ipv4Address: `${addressOf(name)}/24` } });
    }
    for (const name of agentNames) {
      const host = this.host(name);
      await host.sh(`mkdir /srv/cni /var/lib/calico /run/calico; printf ${name} >/var/lib/calico/nodename`);
      const ipam = { type: 'calico-ipam', ipv4_pools: [poolOf(name)] };
      host.write(
        '/srv/cni/calico.conf',
        JSON.stringify({ cniVersion: '0.2.0', name: 'calico', type: 'calico', etcd_endpoints: etcdUrl, ipam }),
      );
      // Felix asks for a restart with status 129.
      const supervise = ['sh', '-c', 'until "$0"; test $? != 129; do :; done'];
      host.start('felix', [
        ...datastore,
        ...Object.entries(settings).map(([key, value]) => `FELIX_${key}=${value}`),
        ...supervise,
        ...felix,
      ]);
    }
  }

  async #startMesos(name: HostName, program: string, flags: readonly string[]): Promise<Service> {
    await this.#mesos.get(name)?.stop('SIGKILL');
    const own = [`--ip=${addressOf(name)}`, `--hostname=${name}`, '--work_dir=/var/lib/mesos'];
    const service = this.host(name).start(program, ['env', this.#libraries, join(this.#programs, program), ...own, ...flags]);
    this.#mesos.set(name, service);
    return service;
  }
}

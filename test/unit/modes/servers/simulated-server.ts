/** A server for the real deployer: its files are in a temporary folder, and its systemd is a model. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Secrets } from '../../../../src/modes/servers/deployment.ts';
import type { Facts } from '../../../../src/modes/servers/facts.ts';
import type { MoveStep } from '../../../../src/modes/servers/from-glusterfs/host.ts';
import { Deployer } from '../../../../src/modes/servers/host/deployer.ts';
import type { Part } from '../../../../src/modes/servers/part.ts';
import { hostPaths, type HostPaths } from '../../../../src/modes/servers/paths.ts';
import { parseRecord, type Orders } from '../../../../src/modes/servers/record.ts';
import type { Archive, Server } from '../../../../src/modes/servers/server.ts';
import { MachineError } from '../../../../src/domain/errors.ts';

interface World {
  readonly nowMs: number;
  readonly parts: readonly Part[];
  readonly neighbours: readonly string[];
  orders: Orders | null;
  moveShare(server: SimulatedServer, step: MoveStep): void;
  /** Called after each change. Throws once the command is interrupted. */
  changed(what: string): void;
  requireConnection(): void;
}

export const emptyArchive = (): Archive => ({ stream: Readable.from([]), finished: Promise.resolve() });
const readIfPresent = (path: string): string | undefined => (existsSync(path) ? readFileSync(path, 'utf8') : undefined);

export class SimulatedServer {
  readonly address: string;
  readonly paths: HostPaths;
  /** What each unit read when it started or reloaded: its definition, and the file UNIT.conf. */
  readonly active = new Map<string, { readonly sinceMs: number; readonly definition: string; readonly config: string | undefined }>();
  readonly enabled = new Set<string>();
  readonly commands = new Set(['mesos']);
  readonly artifacts = new Set<string>();
  /** The names of all secrets that a workstation has sent. */
  readonly receivedSecrets = new Set<string>();
  overrides: Partial<Facts> = {};
  isOn = true;
  brick: Awaited<ReturnType<Server['measureBrick']>> = null;
  readonly #definitions = new Map<string, string>();
  readonly #world: World;

  constructor(world: World, root: string, address: string) {
    this.#world = world;
    this.address = address;
    this.paths = hostPaths('lab', root);
    mkdirSync(this.paths.units, { recursive: true });
  }

  get facts(): Facts {
    const { address, paths } = this;
    const record = readIfPresent(paths.record);
    return {
      os: 'debian',
      release: '12',
      architecture: 'x86_64',
      kernel: '6.12.0-1-amd64',
      hostname: `host${address.split('.')[3]}`,
      machine: paths.data,
      sshAddress: address,
      peers: [],
      defaultDevice: 'eth0',
      hasOneDisk: false,
      hasStoreDisk: false,
      hasSystemd: true,
      hasKernelWireguard: true,
      addresses: [{ address, prefixLength: 24, device: 'eth0', mtu: 1500 }],
      ipv6Addresses: [],
      routes: ['default'],
      listeners: this.active.has('store.service') ? [{ port: 2379, protocol: 'tcp', program: 'store' }] : [],
      freeMib: { install: 10_000, data: 10_000, store: 10_000 },
      clockAheadMs: { least: -20, most: 20 },
      artifacts: [...this.artifacts],
      engines: [],
      addedPackages: [],
      hasUnfinishedPackages: false,
      otherClusters: [],
      isInstalled: existsSync(join(paths.config, 'ledger.json')),
      record: record === undefined ? null : parseRecord(record, `${address}: the record`),
      secrets: JSON.parse(readIfPresent(paths.secrets) ?? '{}') as Secrets,
      ...this.overrides,
    };
  }

  connect(): Server {
    const reach = async <T>(work: () => T, change?: string): Promise<Awaited<T>> => {
      this.#world.requireConnection();
      if (!this.isOn) throw new MachineError(`${this.address}: unreachable over SSH`, { next: 'Check the host.' });
      assert.ok(isLocked || change === undefined, `${change} without the lock`);
      const result = await work();
      if (change !== undefined) this.#world.changed(`${this.address} ${change}`);
      return result;
    };
    let isLocked = false;
    const deployer = new Deployer(this.paths, this.#world.parts, (program, args) => {
      const [verb = '', ...units] = args.filter((arg) => !arg.startsWith('-'));
      if (program !== 'systemctl' || verb === 'reset-failed') return reach(() => '');
      return reach(() => this.#systemctl(verb, units), verb === 'show' ? undefined : [verb, ...units].join(' '));
    });
    const open = deployer.open.bind(deployer);
    deployer.open = (record, secrets) => {
      for (const name of Object.keys(secrets)) this.receivedSecrets.add(name);
      open(record, secrets);
    };
    deployer.build = (_packages, goProxy) => {
      server.onProgress?.(`modules from ${goProxy}`);
      return reach(() => this.artifacts.add('images/built'), 'build').then(() => 'built');
    };
    deployer.readOrders = async () => this.#world.orders ?? assert.fail('the orders were erased');
    deployer.moveShare = (step) => reach(() => this.#world.moveShare(this, step), step);
    const server: Server = {
      label: this.address,
      survey: () => reach(() => this.facts),
      findMissing: (names) => reach(() => names.filter((name) => !this.commands.has(name))),
      hasNeighbour: (address) => reach(() => this.#world.neighbours.includes(address)),
      measureBrick: () => reach(() => this.brick),
      spawn: () => assert.fail('a simulated server runs no programs'),
      lock: () => reach(() => this.facts.record?.serial ?? 0).finally(() => (isLocked = true)),
      installPackages: (names) => reach(() => names.forEach((name) => this.commands.add(name)), 'install'),
      upload: ({ path }) => reach(() => void this.artifacts.add(path), `upload ${path}`),
      download: ({ path }) => (this.artifacts.has(path) ? emptyArchive() : assert.fail(`${this.address} lacks ${path}`)),
      call: (operation, ...input) =>
        reach(
          () => Reflect.apply(deployer[operation], deployer, input) as never,
          ['store', 'retire'].includes(operation) ? operation : undefined,
        ),
      uninstall: ({ withData }) => reach(() => this.#uninstall(withData), 'uninstall'),
      close: () => undefined,
    };
    return server;
  }

  #uninstall(withData: boolean): void {
    for (const folder of [this.paths.config, ...(withData ? [this.paths.data] : [])]) rmSync(folder, { recursive: true, force: true });
    this.artifacts.clear();
  }

  #systemctl(verb: string, units: readonly string[]): string {
    const [unit = ''] = units;
    const definitionOf = (name: string): string | undefined => this.#definitions.get(name) ?? readIfPresent(join(this.paths.units, name));
    const show = (name: string): string =>
      `ActiveState=${this.active.has(name) ? 'active' : 'inactive'}\nUnitFileState=${this.enabled.has(name) ? 'enabled' : 'disabled'}\n` +
      `LoadState=${definitionOf(name) === undefined ? 'not-found' : 'loaded'}`;
    if (verb === 'show') return units.map(show).join('\n\n');
    if (verb === 'daemon-reload') this.#definitions.clear();
    else if (verb === 'enable') this.enabled.add(unit);
    else if (verb === 'disable') this.enabled.delete(unit);
    else if (verb === 'stop') this.active.delete(unit);
    else if (verb !== 'start' || !this.active.has(unit)) {
      const definition = definitionOf(unit) ?? assert.fail(`${unit} does not exist`);
      const started = (verb === 'reload' ? this.active.get(unit) : undefined) ?? { sinceMs: this.#world.nowMs, definition };
      this.#definitions.set(unit, definition);
      this.active.set(unit, { ...started, config: readIfPresent(join(this.paths.config, `${unit}.conf`)) });
    }
    return '';
  }
}

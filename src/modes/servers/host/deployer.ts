/** The deployer carries out `deploy` and `undeploy` on one host, as root. Arguments and results are JSON. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ApiClient } from '../../../api/client.ts';
import type { Route } from '../../../api/route.ts';
import { tearDown } from '../../../api/routes/cluster.ts';
import { defaultSocketPath } from '../../../api/socket-path.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import type { NotebookPackages } from '../../../host/image/image.ts';
import type { Survey } from '../../../machines/changes/local-change.machine.ts';
import type { ClusterEvacuation } from '../../../operations/evacuate.ts';
import type { KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import { installFile, syncFolder } from '../../../util/files.ts';
import { isControlHost, type Host, type Secrets } from '../deployment.ts';
import { reportedBy, type Obstacle } from '../../../domain/monitoring/obstacle.ts';
import type { MoveStep } from '../from-glusterfs/host.ts';
import type { EvacuationStep } from '../from-glusterfs/kernels.ts';
import type { Hook, HookContext, Part } from '../part.ts';
import { cephData } from '../parts/host-storage.ts';
import { unitName, type HostPaths } from '../paths.ts';
import type { HostRecord, Orders } from '../record.ts';
import { installPart, removePart, startPart } from './converger.ts';
import { describeDifference, differenceOf, isDisruptive, summarizeDifference } from './difference.ts';
import { readLedger } from './ledger.ts';
import type { ShareRestore } from './share-restore.ts';
import { Systemd } from './systemd.ts';

/** `restart` applies everything. `start` defers the whole part if a running unit would restart. `install` starts nothing. */
export type ApplyMode = 'install' | 'start' | 'restart';

export interface Applied {
  readonly isDeferred: boolean;
  readonly changes: readonly string[];
  readonly restarted: readonly string[];
}

export class Deployer {
  readonly #paths: HostPaths;
  readonly #parts: readonly Part[];
  readonly #run: HookContext['run'];
  readonly #onProgress: (line: string) => void;
  #session: { readonly record: HostRecord; readonly secrets: Secrets } | undefined;
  #restore: ShareRestore | undefined;
  #evacuation: ClusterEvacuation | undefined;

  constructor(paths: HostPaths, parts: readonly Part[], run: HookContext['run'], onProgress: (line: string) => void = () => undefined) {
    this.#paths = paths;
    this.#parts = parts;
    this.#run = run;
    this.#onProgress = onProgress;
  }

  /** Selects the deployment for the following operations, without storing it. */
  open(record: HostRecord, secrets: Secrets): void {
    this.#session = { record, secrets };
  }

  store(record: HostRecord, secrets: Secrets): void {
    this.open(record, secrets);
    if (isControlHost(this.#context().host)) installFile(this.#paths.secrets, JSON.stringify(secrets));
    installFile(this.#paths.record, `${JSON.stringify(record, null, 2)}\n`);
  }

  /** What applying all parts would change, apart from their hooks. */
  async preview(): Promise<readonly string[]> {
    const context = this.#context();
    const differences = await Promise.all(this.#parts.filter((part) => part.runsOn(context)).map((part) => differenceOf(part, context)));
    return [...differences.flatMap(summarizeDifference), ...this.#unwantedParts().map((name) => `remove ${name}`)];
  }

  async apply(name: string, mode: ApplyMode): Promise<Applied> {
    const changes: string[] = [];
    const context = this.#context(changes);
    const part = this.#activePart(name);
    if (part === undefined) return { isDeferred: false, changes: await this.remove(name), restarted: [] };
    const difference = await differenceOf(part, context);
    if (mode === 'start' && isDisruptive(difference)) return { isDeferred: true, changes, restarted: [] };
    await installPart(part, context, difference);
    if (mode === 'install') return { isDeferred: false, changes, restarted: [] };
    await startPart(part, context, difference);
    const restarted = difference.units.filter(({ action }) => action === 'restart').map((unit) => unit.name);
    return { isDeferred: false, changes: [...describeDifference(difference), ...changes], restarted };
  }

  /** Runs a hook of a part, and returns the changes that it reported. */
  async runHook(name: string, hook: Hook): Promise<readonly string[]> {
    const changes: string[] = [];
    await this.#activePart(name)?.[hook]?.(this.#context(changes));
    return changes;
  }

  /**
   * Runs the health probes of these parts, and returns the first problem, or `null`.
   *
   * @param mayBeOutdated also accept a part that is healthy under the previous settings, such as another port
   */
  async probe(names: readonly string[], mayBeOutdated: boolean): Promise<Obstacle | null> {
    const context = this.#context();
    const { values, ports, floatingAddress, version, image } = this.#session?.record.settled?.deployment ?? context.deployment;
    const previous = { ...context, deployment: { ...context.deployment, values, ports, floatingAddress, version, image } };
    for (const name of names) {
      const health = this.#activePart(name)?.health;
      if (health === undefined) continue;
      const problem = await Promise.try(health, context).catch(errorMessageOf);
      if (problem !== null && (!mayBeOutdated || (await Promise.try(health, previous).catch(errorMessageOf)) !== null))
        return reportedBy(name, problem);
    }
    return null;
  }

  canLose(leaving: Host): Promise<Obstacle | null> {
    return this.#firstObstacle((part) => part.canLose?.(this.#context(), leaving));
  }

  log(name: string): Promise<string> {
    return new Systemd(this.#run).log(Object.keys(readLedger(this.#paths)[name]?.units ?? {}));
  }

  /** Removes a part, even one that only another version of Regent knows. Returns the changes. */
  async remove(name: string): Promise<readonly string[]> {
    const changes: string[] = [];
    await removePart(this.#parts.find((part) => part.name === name) ?? { name }, this.#context(changes));
    return changes;
  }

  async removeUnwanted(): Promise<void> {
    for (const name of this.#unwantedParts()) await this.remove(name);
  }

  /** Removes the parts that only another version of Regent knows. */
  async removeUnknown(): Promise<void> {
    for (const name of this.#unwantedParts()) if (!this.#parts.some((part) => part.name === name)) await this.remove(name);
  }

  /** Removes all parts and sets the data aside, so that the host can only join again as an empty one. Returns where the data is. */
  async retire(): Promise<string> {
    const { data, config, secrets, record } = this.#paths;
    await this.removeUnknown();
    for (const { name } of this.#parts.toReversed()) await this.remove(name);
    rmSync(secrets, { force: true });
    // Each of these may be a mount point, so its entries stay inside it.
    const replicas = [cephData(this.#paths), join(data, 'glusterfs/brick'), join(data, 'glusterfs')];
    const folders = [...replicas, data].filter((folder) => existsSync(folder));
    const aside = `removed-${Date.now()}`;
    for (const folder of folders) {
      mkdirSync(join(folder, aside), { recursive: true, mode: 0o700 });
      for (const entry of readdirSync(folder))
        if (!/^(removed-|lost\+found$)/.test(entry) && ![record, ...folders].includes(join(folder, entry)))
          renameSync(join(folder, entry), join(folder, aside, entry));
      syncFolder(folder);
    }
    rmSync(config, { recursive: true, force: true });
    rmSync(record, { force: true });
    return `the folders ${aside} below ${data}`;
  }

  /** Syncs the file systems, because hooks and engines write files without syncing them. */
  async flush(): Promise<void> {
    await this.#run('sync', ['--file-system', this.#paths.config, this.#paths.data], { timeoutMs: 600_000 });
  }

  /** Deletes all artifacts but these. Earlier engines stay, because executors may still run from them. */
  prune(kept: readonly string[]): void {
    for (const kind of ['versions', 'modules', 'etcd', 'images']) {
      const folder = join(this.#paths.install, kind);
      for (const entry of existsSync(folder) ? readdirSync(folder) : []) {
        if (kept.includes(`${kind}/${entry}`)) continue;
        // Rename first, so that a half-deleted artifact is never mistaken for a complete one.
        const trash = join(folder, `${Date.now()}.deleted`);
        renameSync(join(folder, entry), trash);
        rmSync(trash, { recursive: true });
      }
    }
  }

  /** Calls the API of this host's daemon. It fails on a standby, because only the active daemon serves its socket. */
  callDaemon(route: Route<unknown, unknown>, input: unknown, timeoutMs: number): Promise<unknown> {
    return new ApiClient({ socket: defaultSocketPath(this.#context().deployment.name) }).call(route, input ?? undefined, { timeoutMs });
  }

  /** Does nothing unless the unit is installed. */
  async controlUnit(verb: 'start' | 'stop', name: string): Promise<void> {
    const systemd = new Systemd(this.#run);
    for (const [unit, { isLoaded }] of await systemd.states([unitName(this.#context().deployment.name, name)]))
      if (isLoaded) await systemd.control(verb, unit);
  }

  /**
   * Tears the cluster down and stops the daemon in one operation. Otherwise systemd would restart it, and it would relaunch the containers.
   */
  async tearDown(timeoutMs: number): Promise<void> {
    await this.callDaemon(tearDown as Route<unknown, unknown>, undefined, timeoutMs);
    await this.controlUnit('stop', 'daemon');
  }

  /**
   * Builds etcd, and the image unless `packages` is `null`. Returns the image's tag.
   * @param goProxy the workstation's GOPROXY. This host's own takes precedence, because it may be on another network.
   */
  async build(packages: NotebookPackages | null, goProxy: string | null): Promise<string | null> {
    if (goProxy !== null) process.env['GOPROXY'] ??= goProxy;
    return (await import('./build.ts')).buildArtifacts(this.#paths, packages, this.#run, this.#onProgress);
  }

  async buildCeph(): Promise<void> {
    await (await import('./build.ts')).buildCeph(this.#paths, this.#onProgress);
  }

  /** Appends to the backup's archive. `null` confirms that it is complete and verified, and resolves to warnings. */
  async restoreFiles(backupId: string, base64: string | null): Promise<readonly string[]> {
    this.#restore ??= new (await import('./share-restore.ts')).ShareRestore(this.#context(), backupId);
    if (base64 === null) return this.#restore.end();
    await this.#restore.write(Buffer.from(base64, 'base64'));
    return [];
  }

  async finishRestore(secrets: Secrets): Promise<void> {
    await (await import('./share-restore.ts')).finishRestore(this.#context(), secrets);
  }

  /** The first call's `wait` bounds all waits together. */
  async evacuate(step: EvacuationStep, wait: KernelWaitRequest, quiet: boolean): Promise<Survey | void> {
    this.#evacuation ??= (await import('../from-glusterfs/kernels.ts')).evacuationOn(this.#context(), wait, quiet, this.#onProgress);
    return this.#evacuation[step]();
  }

  async readOrders(): Promise<Orders> {
    return (await import('../from-glusterfs/host.ts')).readOrders(this.#context());
  }

  async moveShare(step: MoveStep, hosts: readonly Host[]): Promise<void> {
    await (await import('../from-glusterfs/host.ts')).moveShare(this.#context(), this.#session?.record.move, step, hosts);
  }

  async #firstObstacle(check: (part: Part) => Promise<Obstacle | null> | undefined): Promise<Obstacle | null> {
    for (const part of this.#parts.filter((each) => each.runsOn(this.#context()))) {
      const problem = await Promise.try(check, part).catch(errorMessageOf);
      if (problem != null) return reportedBy(part.name, problem);
    }
    return null;
  }

  #activePart(name: string): Part | undefined {
    return this.#parts.find((part) => part.name === name && part.runsOn(this.#context()));
  }

  #unwantedParts(): readonly string[] {
    return Object.keys(readLedger(this.#paths))
      .filter((name) => this.#activePart(name) === undefined)
      .toReversed();
  }

  #context(changes: string[] = []): HookContext {
    const { record, secrets = {} } = this.#session ?? {};
    const host = record?.deployment.hosts.find(({ index }) => index === record.self);
    if (record === undefined || host === undefined) throw new Error('the deployer has no deployment');
    return {
      deployment: record.deployment,
      host,
      paths: this.#paths,
      secrets,
      run: this.#run,
      report: (change) => void changes.push(change),
    };
  }
}

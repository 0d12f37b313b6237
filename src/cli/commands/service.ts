import { RegentError, UsageError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import {
  alignBootService,
  bootServiceState,
  installBootService,
  isBootServiceInstalled,
  requireSystemd,
  uninstallBootService,
  unitName,
} from '../../targets/local/boot-service.ts';
import { readFormerRig, readRig, requireKnownState, rigPaths, servicesFolder } from '../../targets/local/description.ts';
import { isRunning } from '../../targets/local/services.ts';
import { addCommandVersion, runningVersion } from '../../targets/local/versions/running.ts';
import { commandVersion } from '../../provision/versions/manifest.ts';
import { versions } from '../../targets/local/versions/store.ts';
import { requireRoot } from '../../util/require-root.ts';
import { selectCluster } from '../../targets/selection.ts';
import { notForDeployment } from '../../targets/servers/access/selection.ts';
import { upgradeRequired } from '../../targets/local/access/earlier-release.ts';
import type { Output } from '../../util/output.ts';

type Options = Readonly<Record<string, unknown>>;

function clusterName(options: Options): string {
  const name = String(options['name']);
  if (selectCluster({ name }, {}).kind === 'deployed')
    throw notForDeployment('service', name, 'Its services already start at boot. `./regent status` lists them.');
  requireRoot();
  return name;
}

function notCreated(name: string): RegentError {
  return new RegentError('REGENT_NOT_UP', `the cluster ${name} has not been started on this machine with this release`, {
    next: `Run ${hint('up', name)} first. The service uses the settings that it saves.`,
  });
}

export async function install(options: Options, output: Output): Promise<number> {
  const name = clusterName(options);
  requireSystemd(name);
  requireKnownState(name);
  const running = readRig(name);
  if (running !== null && running.isVersioned !== true) throw upgradeRequired(name);
  const rig = running ?? readFormerRig(name);
  const current = versions.current(name);
  if (rig?.isVersioned !== true || current === null) throw notCreated(name);
  if (rig.mesos === 'external')
    throw new UsageError(`the cluster ${name} uses your own Mesos agents, which Regent cannot start at boot`, {
      next: 'Start `./regent rig up`, the agents and `./regent up` from your own units.',
    });
  // This replaces a copy that a power cut may have damaged.
  if (current.id === commandVersion()) await addCommandVersion(name);
  await installBootService(name);
  await versions.sync(current.id);
  if (running !== null) await alignBootService(name, 'start');
  return status(options, output);
}

export async function uninstall(options: Options, output: Output): Promise<number> {
  const name = clusterName(options);
  if (!isBootServiceInstalled(name)) requireSystemd(name);
  const unit = unitName(name);
  const removed = await uninstallBootService(name);
  const text = removed ? `Removed ${unit}. The cluster is unchanged, but no longer starts at boot.` : `${unit} is not installed.`;
  output.out(`${output.json ? JSON.stringify({ name, unit, removed }) : text}\n`);
  return 0;
}

/** Exits 1 unless the cluster starts at boot. */
export async function status(options: Options, output: Output): Promise<number> {
  const name = clusterName(options);
  requireSystemd(name);
  const unit = unitName(name);
  const installed = isBootServiceInstalled(name);
  const { enabled, state } = await bootServiceState(name);
  const version = versions.current(name)?.id ?? null;
  const text = enabled
    ? `The cluster ${name} starts at boot, with Regent ${version}.\n${unit} is ${state}. For its log, run: journalctl -u ${unit}`
    : `${unit} is ${installed ? 'disabled' : 'not installed'}. To start the cluster at boot, run ${hint('service install', name)}.`;
  output.out(`${output.json ? JSON.stringify({ name, unit, installed, enabled, state, version }) : text}\n`);
  return enabled ? 0 : 1;
}

/** Starts the cluster for the boot service. Unlike `up`, it prints no token, because its output goes to the system journal. */
export async function start(options: Options, output: Output): Promise<number> {
  const name = clusterName(options);
  if (readFormerRig(name) === null) throw notCreated(name);
  const isStarted = runningVersion(name) !== null && (await isRunning(servicesFolder({ runDir: rigPaths(name).run }), 'gateway'));
  try {
    if (!isStarted)
      await (await import('../../targets/local/lifecycle/start.ts')).startCluster({ name }, output, { isInitSystem: isInUnit() });
  } catch (error) {
    // The daemon keeps repairing the cluster, and a failed unit would not be stopped at shutdown.
    if (!(error instanceof RegentError && error.code === 'REGENT_NOT_WHOLE')) throw error;
    output.err(`regent: warning: ${error.message}\n`);
  }
  output.out(output.json ? `${JSON.stringify({ name, running: true })}\n` : `The cluster ${name} is running.\n`);
  return 0;
}

export async function stop(options: Options, output: Output): Promise<number> {
  const name = clusterName(options);
  if (readRig(name) !== null)
    await (await import('../../targets/local/lifecycle/stop.ts')).stopCluster(name, { isShutdown: isInUnit() }, output);
  output.out(output.json ? `${JSON.stringify({ name, running: false })}\n` : `The cluster ${name} is stopped.\n`);
  return 0;
}

/** Whether the systemd unit runs this command. If so, it must not call systemctl on the unit, which would deadlock. */
const isInUnit = (): boolean => process.env['IN_REGENT_UNIT'] === '1';

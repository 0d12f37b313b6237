import { hint } from '../../domain/hint.ts';
import {
  bootServiceState,
  isBootServiceInstalled,
  requireSystemd,
  uninstallBootService,
  unitName,
} from '../../modes/local/lifecycle/boot-service.ts';
import { versions } from '../../modes/local/versions/store.ts';
import { requireRoot } from '../../util/require-root.ts';
import { selectCluster } from '../../modes/selection.ts';
import { notForDeployment } from '../../operations/misplaced.ts';
import { printResult, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { startAtBoot, startForService, stopForService } from '../../modes/local/lifecycle/boot.ts';

type ServiceOptions = Options & { readonly name: string };

function clusterName({ name }: ServiceOptions): string {
  if (selectCluster({ name }, {}).kind === 'deployed')
    throw notForDeployment('service', name, 'Its services already start at boot. `./regent status` lists them.');
  requireRoot();
  return name;
}

export async function install(options: ServiceOptions, output: Output): Promise<number> {
  const name = clusterName(options);
  await startAtBoot(name);
  return status(options, output);
}

export async function uninstall(options: ServiceOptions, output: Output): Promise<number> {
  const name = clusterName(options);
  if (!isBootServiceInstalled(name)) requireSystemd(name);
  const unit = unitName(name);
  const removed = await uninstallBootService(name);
  const text = removed ? `Removed ${unit}. The cluster is unchanged, but no longer starts at boot.` : `${unit} is not installed.`;
  printResult(output, { name, unit, removed }, text);
  return 0;
}

/** Exits 1 unless the cluster starts at boot. */
export async function status(options: ServiceOptions, output: Output): Promise<number> {
  const name = clusterName(options);
  requireSystemd(name);
  const unit = unitName(name);
  const installed = isBootServiceInstalled(name);
  const { enabled, state } = await bootServiceState(name);
  const version = versions.current(name)?.id ?? null;
  const text = enabled
    ? `The cluster ${name} starts at boot, with Regent ${version}.\n${unit} is ${state}. For its log, run: journalctl -u ${unit}`
    : `${unit} is ${installed ? 'disabled' : 'not installed'}. To start the cluster at boot, run ${hint('service install', name)}.`;
  printResult(output, { name, unit, installed, enabled, state, version }, text);
  return enabled ? 0 : 1;
}

/** Starts the cluster for the boot service. Unlike `up`, it prints no token, because its output goes to the system journal. */
export async function start(options: ServiceOptions, output: Output): Promise<number> {
  const name = clusterName(options);
  await startForService(name, output);
  printResult(output, { name, running: true }, `The cluster ${name} is running.`);
  return 0;
}

export async function stop(options: ServiceOptions, output: Output): Promise<number> {
  const name = clusterName(options);
  await stopForService(name, output);
  printResult(output, { name, running: false }, `The cluster ${name} is stopped.`);
  return 0;
}

import { statfsSync } from 'node:fs';
import { createDockerEngine } from '../../adapters/docker/engine.ts';
import { RegentError } from '../../domain/errors.ts';
import { createEtcdJsonClient } from '../../clients/etcd-json.ts';
import type { RigDescription } from '../../local/description.ts';
import { partStates } from '../../local/part-states.ts';
import { daemonServices, serviceNames, servicePid } from '../../local/services.ts';
import { storageProblems } from '../../local/storage-health.ts';
import { servicesFolder } from '../../local/up.ts';
import { readCluster, socketPath } from '../cluster-files.ts';
import { readStatus } from '../daemon-client.ts';
import { enginePings } from '../engine-pings.ts';
import { labUrl } from '../addresses.ts';
import type { Output } from '../output.ts';
import { statusText, type Problem, type StatusReport } from '../status-text.ts';
import { hint } from '../../domain/hint.ts';
import { daysSince, oldAfterDays } from './image.ts';

/** Below it the shared storage takes nothing more, and soon the parts that write (etcd, the engine) fail. */
const littleSpaceMib = 2_048;

export async function status(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const name = String(options['name']);
  const show = async (): Promise<StatusReport> => {
    const { rig, settings } = readCluster(name);
    const services = servicesFolder(rig);
    const answer = await readStatus(socketPath(name));
    if (answer === null) throw await silence(rig, services);
    const processes = serviceNames(services).map((role) => ({ role, pid: servicePid(services, role) }));
    const silent = (await enginePings(rig.dockerHost, pingMs))
      ? []
      : [{ message: 'the Docker engine does not answer', fix: 'Check `./regent logs dockerd`.' }];
    const [masters, zookeeper] = await Promise.all([partStates(rig, 'master'), partStates(rig, 'zookeeper')]);
    const imageMade = await createDockerEngine(rig.dockerHost, pingMs)
      .imageMade(rig.image)
      .catch(() => null);
    const warnings = await storageProblems(rig);
    return {
      status: answer,
      url: labUrl({ listen: settings['listen'] ?? '', tlsCert: settings['tls-cert'], hostNames: settings['host-names']?.split(',') }),
      processes,
      masters,
      zookeeper,
      imageMade,
      problems: [
        ...problemsOf(processes, { path: rig.stateDir, freeMib: freeMibOf(rig.stateDir) }, imageMade),
        ...silent,
        ...warnings.map((message) => ({ message })),
      ],
    };
  };
  const print = (shown: StatusReport): void => {
    const { status: answer, url: _url, problems, ...others } = shown;
    const document = { ...answer, ...others, problems: problems.map(({ message }) => message) };
    output.out(output.json ? `${JSON.stringify(document)}\n` : statusText(shown, options['verbose'] === true));
  };
  if (options['watch'] !== true) {
    print(await show());
    return 0;
  }
  let before = '';
  for (;;) {
    // A daemon that is started again answers soon: until then it is told that it does not.
    const shown = await show().catch((error: unknown) => {
      if (error instanceof RegentError && error.code === 'REGENT_NO_DAEMON') return error;
      throw error;
    });
    const text = shown instanceof RegentError ? shown.message : textOf(shown);
    if (text !== before) {
      if (process.stdout.isTTY && !output.json) output.move('\u001b[2J\u001b[H');
      if (shown instanceof RegentError) output.err(`${shown.message}\n${shown.next ?? ''}\n`);
      else print(shown);
    }
    before = text;
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
}

/** What makes two answers differ for a reader: the daemon's memory, which is never twice the same, does not. */
const textOf = (shown: StatusReport): string => JSON.stringify({ ...shown, status: { ...shown.status, memoryBytes: 0 } });

export function problemsOf(
  processes: StatusReport['processes'],
  disk: { readonly path: string; readonly freeMib: number },
  imageMade: Date | null = null,
): readonly Problem[] {
  const dead = processes.filter(({ pid }) => pid === null).map(({ role }) => role);
  return [
    ...(dead.length === 0
      ? []
      : [{ message: `not running: ${dead.join(', ')}`, fix: `Check \`./regent logs ${dead[0]}\`, then run \`./regent up\`.` }]),
    ...(disk.freeMib >= littleSpaceMib
      ? []
      : [
          {
            message: `only ${disk.freeMib} MiB are free on the disk of ${disk.path}`,
            fix: `Free up space: the shared storage needs ${littleSpaceMib} MiB.`,
          },
        ]),
    ...(imageMade === null || daysSince(imageMade) < oldAfterDays
      ? []
      : [{ message: `the node image is ${daysSince(imageMade)} days old: \`./regent image --renew\` installs Debian's updates` }]),
  ];
}

/** Why the daemon says nothing: what it waits for, where that can be seen. */
async function silence({ name, infraEtcd }: RigDescription, services: string): Promise<RegentError> {
  const etcd = createEtcdJsonClient(infraEtcd, pingMs);
  if (
    !(await etcd.get('/regent').then(
      () => true,
      () => false,
    ))
  ) {
    return new RegentError('REGENT_NO_DAEMON', `the daemon and the infra etcd of ${name} are not responding`, {
      next: `Check ${hint('logs infra-etcd', name)}.`,
    });
  }
  if (daemonServices(services).every((daemon) => servicePid(services, daemon) === null))
    return new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} is not running`, {
      next: `Run ${hint('up', name)} to start it, or check ${hint('logs daemon', name)}.`,
    });
  return new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} is running but not responding`, {
    next: `It may be starting or frozen. Try again, or check ${hint('logs daemon', name)}.`,
  });
}

const pingMs = 2_000;

function freeMibOf(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return Math.floor((bavail * bsize) / 1_048_576);
}

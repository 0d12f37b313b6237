/** Errors for commands that reached a cluster whose mode does not support them. */
import { UsageError } from '../domain/errors.ts';

export const notForDeployment = (command: string, name: string, next: string): UsageError =>
  new UsageError(`${command} does not apply to ${name}, which is deployed on servers`, { next });

/** systemd would restart the daemons, which would launch the cluster again. */
export const cannotStopDeployment = (name: string): UsageError =>
  notForDeployment('down', name, 'Run `./regent undeploy FILE`, which stops it and keeps its data.');

export const upgradeNeedsFile = (name: string): UsageError =>
  new UsageError(`the cluster ${name} runs on servers`, { next: 'Run upgrade on a workstation, with --config and the cluster file.' });

/** What to do on servers instead of a fault that needs a local cluster. */
export const rehearseOnServers =
  'Run `./regent chaos kill-leader`, or rehearse a failure by powering off one host. Boot it again, and run `./regent verify`.';

export const needsLocalCluster = (command: string): UsageError =>
  new UsageError(`${command} needs a local cluster, because it works directly on the processes and files of this machine`, {
    next: 'Run it with --name on the machine where `up` started the cluster.',
  });

/** keepalived keeps the floating address on a control host whose gateway can serve. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { cloudAdvice, vrrpAdvice } from '../../../domain/monitoring/host-health.ts';
import { accepts } from '../../../util/accepts.ts';
import { lowMemoryFlags, regentProgram } from '../../../host/program.ts';
import { controlHosts, isControlHost } from '../deployment.ts';
import { overMesh } from '../host-service/mesh-channel.ts';
import { surveyHosts } from '../host-service/survey.ts';
import type { HookContext, Part } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { faultFile, keepalivedConfig } from './floating-address/keepalived.ts';
import { highPriority, otherControlHosts, readIfPresent, seeLog } from './support.ts';
import { succeeds } from '../../../util/attempt.ts';

/** An eligible host that receives no advertisements takes the address within this time. */
const electionMs = 1_500;

async function addressProblem({ deployment, paths, run }: HookContext): Promise<string | null> {
  const address = deployment.floatingAddress ?? '';
  if (!(await accepts(address, deployment.ports.gateway)))
    return `cannot connect to ${address}:${deployment.ports.gateway}. A firewall must allow that port. ${cloudAdvice}`;
  if ((await run('ip', ['address', 'show', 'to', address])) === '') return null;
  const { hosts } = await surveyHosts({ ...deployment, hosts: controlHosts(deployment) }, overMesh(paths));
  const holders = hosts.filter(({ report }) => report?.hasFloatingAddress).map(({ name }) => name);
  return holders.length > 1 ? `${holders.join(' and ')} hold ${address}. ${vrrpAdvice}` : null;
}

export const floatingAddress: Part = {
  name: 'floating-address',
  // A successor that gets no advertisements would take the address too.
  admitsFirst: true,
  runsOn: ({ deployment, host }) => isControlHost(host) && deployment.floatingAddress !== null,
  needs: () => ({ packages: [{ name: 'keepalived', provides: 'keepalived' }] }),

  resources(context) {
    const { deployment, host, paths } = context;
    const { name, ports, floatingAddress: address } = deployment;
    if (address === null) return {};
    const gateways = ['127.0.0.1', ...otherControlHosts(context).map(({ meshAddress }) => meshAddress)].map(
      (each) => `${each}:${ports.gateway}`,
    );
    const watcher = serviceFile({
      description: `Gateway check of ${name}`,
      program: regentProgram(paths.runtime, 'watch-gateway.ts', [faultFile(paths), address, ...gateways], lowMemoryFlags),
      service: highPriority,
    });
    const config = join(paths.config, 'keepalived.conf');
    // systemd deletes this folder when the unit stops, so no stale PID file blocks a restart.
    const runFolder = `regent-${name}.keepalived`;
    const pidFiles = [`--pid=/run/${runFolder}/main.pid`, `--vrrp_pid=/run/${runFolder}/vrrp.pid`];
    const keepalived = serviceFile({
      description: `Floating address of ${name}`,
      program: { command: ['keepalived', '--dont-fork', '--dont-respawn', '--vrrp', `--use-file=${config}`, ...pidFiles] },
      after: ['network-online.target'],
      service: {
        ...highPriority,
        RuntimeDirectory: runFolder,
        ExecReload: `/bin/sh -c 'kill -HUP $MAINPID'`,
        // A keepalived that was killed leaves the address behind.
        ExecStopPost: `-${commandLine(['ip', 'address', 'flush', 'dev', host.device, 'to', `${address}/32`])}`,
      },
    });
    return {
      files: [{ path: config, content: keepalivedConfig(context, address) }],
      units: [
        { name: unitName(name, 'gateway-check'), text: watcher, restartOn: [deployment.version] },
        { name: unitName(name, 'keepalived'), text: keepalived, reloadOn: [config] },
      ],
    };
  },

  async health(context) {
    const { deployment, paths, run } = context;
    if (!(await succeeds(run('systemctl', ['is-active', unitName(deployment.name, 'keepalived')]))))
      return `keepalived is not running; ${seeLog(context, 'keepalived')}`;
    if (readIfPresent(faultFile(paths)) !== '0\n') return `this host cannot take the floating address; ${seeLog(context, 'gateway-check')}`;
    if (Math.abs(Date.now() - statSync(faultFile(paths)).mtimeMs) < electionMs) return 'the VRRP election is in progress';
    return addressProblem(context);
  },
};

/** An HTTPS gateway on each control host. It runs under its own account, and gets only keys that are derived from the key file. */
import { join } from 'node:path';
import { loginKeyOfContent } from '../../../adapters/store/login-key.ts';
import { signerOfKey } from '../../../adapters/store/route-key.ts';
import { gatewayProgram } from '../../../host/gateway.ts';
import { isControlHost, settingsOf } from '../deployment.ts';
import type { HostFile, Part, PartContext } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { networkUnits } from './certificates.ts';
import { infraEtcdAccess, usesSiteEtcd, type InfraEtcdAccess } from './etcd-access.ts';
import { faultFile } from './floating-address/keepalived.ts';
import { probeRoute } from './floating-address/probe.ts';
import { gatewayAccount, gatewayFileMode, gatewayFolder, gatewayLoginKey } from './gateway-account.ts';
import { gatewayPem } from './gateway-certificate.ts';
import { highPriority, sandbox, script, secretOf, seeLog } from './support.ts';

/** The gateway's access to the infra etcd. It gets copies of a site's etcd credentials, because only root can read the uploaded ones. */
function etcdOf(context: PartContext): { readonly access: InfraEtcdAccess; readonly files: readonly HostFile[] } {
  const access = infraEtcdAccess(context, 'gateway');
  const copied = (['ca', 'cert', 'key', 'login'] as const).filter((kind) => usesSiteEtcd(context.deployment) && access[kind] !== undefined);
  const pathOf = (kind: string): string => join(gatewayFolder(context.paths), `site-etcd-${kind}`);
  return {
    access: { ...access, ...Object.fromEntries(copied.map((kind) => [kind, pathOf(kind)])) },
    files: copied.map((kind) => ({
      path: pathOf(kind),
      content: Buffer.from(secretOf(context.secrets, `file/infra-etcd-${kind}`), 'base64'),
      mode: gatewayFileMode,
    })),
  };
}

export const gateway: Part = {
  name: 'gateway',
  isHeavy: true,
  runsOn: ({ host }) => isControlHost(host),
  needs: ({ deployment }) => ({ ports: [{ port: deployment.ports.gateway, protocol: 'tcp' }] }),

  resources(context) {
    const { deployment, paths, secrets } = context;
    const { name, ports, pool } = deployment;
    const etcd = etcdOf(context);
    const key = Buffer.from(secretOf(secrets, 'key-file'), 'base64');
    const loginKey = { path: gatewayLoginKey(paths), content: loginKeyOfContent(name, key), mode: gatewayFileMode };
    const loginKeys = settingsOf(deployment).logins === true ? [loginKey] : [];
    const { command } = gatewayProgram(paths.runtime, {
      ...settingsOf(deployment),
      name,
      pool,
      listen: `0.0.0.0:${ports.gateway}`,
      tlsCert: gatewayPem(paths),
      tlsKey: gatewayPem(paths),
      infraEtcd: etcd.access,
      signer: signerOfKey(key),
      loginKeyFile: loginKeys[0]?.path,
    });
    const commandFile = join(gatewayFolder(paths), 'command');
    const start = script(paths, 'start-gateway', String(ports.gateway), commandFile);
    const runFolder = `regent-${name}.gateway`;
    const text = serviceFile({
      description: `Gateway of ${name}`,
      // Only processes of the same account can share the port, so a handover is always allowed.
      program: { command: start, env: { GATEWAY_HANDOVER_FILE: commandFile, NODE_COMPILE_CACHE: `/run/${runFolder}/compile` } },
      after: networkUnits(name),
      service: {
        ...highPriority,
        ...sandbox,
        Type: 'forking',
        User: gatewayAccount(name),
        CapabilityBoundingSet: 'CAP_NET_BIND_SERVICE',
        AmbientCapabilities: 'CAP_NET_BIND_SERVICE',
        RuntimeDirectory: runFolder,
        PIDFile: `/run/${runFolder}/pid`,
        ExecReload: commandLine(start),
        // Releases the floating address without waiting for the next probe.
        ExecStopPost: `-+${commandLine(['/bin/sh', '-c', `echo 1 >${faultFile(paths)}`])}`,
        LimitNOFILE: 65_536,
        RestartSec: '200ms',
        TimeoutStopSec: 5,
      },
    });
    return {
      files: [...etcd.files, ...loginKeys, { path: commandFile, content: `${command.join('\n')}\n`, mode: gatewayFileMode }],
      units: [{ name: unitName(name, 'gateway'), text, reloadOn: [commandFile, deployment.version] }],
    };
  },

  async health(context) {
    const state = await probeRoute(`127.0.0.1:${context.deployment.ports.gateway}`);
    return state === 'down' ? `the gateway does not respond; ${seeLog(context, 'gateway')}` : null;
  },
};

/** Lets operator commands on one host, and the daemon, see the other hosts. systemd starts the service on demand. */
import { regentProgram } from '../../../host/program.ts';
import { hostServicePort } from '../host-service/mesh-channel.ts';
import type { Part } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, unitFile } from '../unit-file.ts';

export const hostService: Part = {
  name: 'host-service',
  runsOn: () => true,
  needs: ({ host }) => ({ ports: [{ port: hostServicePort, protocol: 'tcp', address: host.meshAddress }] }),
  resources({ deployment: { name, version }, host, paths }) {
    const service = unitName(name, 'host-service');
    const socket = service.replace(/service$/, 'socket');
    const { command, env = {} } = regentProgram(paths.runtime, 'host-service.ts', [name, 'socket']);
    const Description = `Regent ${name}: status and logs for operator commands`;
    return {
      units: [
        {
          name: service,
          text: unitFile({
            Unit: { Description, Requires: socket, StartLimitIntervalSec: 0 },
            Service: { Environment: Object.entries(env).map((entry) => entry.join('=')), ExecStart: commandLine(command) },
          }),
        },
        {
          name: socket,
          text: unitFile({
            Unit: { Description },
            Socket: { ListenStream: `${host.meshAddress}:${hostServicePort}`, FreeBind: 'yes', TriggerLimitBurst: 0 },
            Install: { WantedBy: 'multi-user.target' },
          }),
          restartOn: [version],
        },
      ],
    };
  },
};

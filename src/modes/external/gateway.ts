/** Derives the gateway's command line from the daemon's settings, and replaces this process with it. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readPools } from '../../adapters/calico/inventory.ts';
import { routeSigningKey } from '../../adapters/store/route-key.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import { readKeyFile } from '../../adapters/store/key-file.ts';
import type { EtcdServers } from '../../adapters/clients/etcd-json.ts';
import { MachineError, UsageError, errorMessageOf } from '../../domain/errors.ts';
import { inspectorPath, parseListen, requireSafeAddresses, type Settings } from '../../domain/settings.ts';
import { installationRoot } from '../../util/installation.ts';
import { publicKeyText } from '../../protocols/signed-json.ts';
import { gatewayProgram } from '../../host/gateway.ts';
import type { Output } from '../../util/output.ts';
import { waitUntil } from '../../util/wait.ts';
import { loginKeyOf } from '../../adapters/store/login-key.ts';

/** How long to wait for a daemon that starts at the same time to create the key file. */
const keyFileTimeoutMs = 60_000;

export async function runGateway(settings: Settings, output: Output): Promise<never> {
  const { keyFile, socket, standbys, inspect } = settings;
  if (settings.infraEtcd === undefined || keyFile === undefined)
    throw new UsageError('the gateway needs the settings infra-etcd and key-file', { next: "Pass the daemon's file with --config FILE." });
  if (settings.tls && settings.tlsCert === undefined)
    throw new UsageError('tls is set, but the gateway has no certificate', { next: 'Set tls-cert and tls-key; only `up` creates them.' });
  requireSafeAddresses({ ...settings, inspect: 'off' });
  const infraEtcd = infraEtcdFrom(settings.infraEtcd, settings);
  const { command } = gatewayProgram(
    { nodeProgram: process.execPath, sourceDir: installationRoot },
    {
      ...settings,
      infraEtcd,
      announces: true,
      pool: settings.pool ?? (await calicoPools(infraEtcd)),
      signer: await readSigner(keyFile, output),
      ...(standbys > 0 &&
        socket !== undefined &&
        parseListen(inspect) !== null && { relay: { listen: inspect, socket: inspectorPath(socket) } }),
    },
  );
  const loginKey = settings.logins === true && {
    GATEWAY_LOGIN_KEY: loginKeyOf({ name: settings.name, keyFile }),
    GATEWAY_LOGIN_KEY_SCRIPT: JSON.stringify([join(import.meta.dirname, 'login-key-main.ts'), settings.name, keyFile]),
  };
  // The process that faces the network then holds neither the key nor the code of the command line.
  process.execve?.(process.execPath, command, { ...process.env, ...loginKey });
  throw new MachineError('the gateway needs a platform with execve');
}

/**
 * Waits for the key file, and returns the public key that verifies routes. Never creates the file: a key that the daemon does not have
 * would make the gateway reject every route.
 */
async function readSigner(keyFile: string, output: Output): Promise<string> {
  if (!existsSync(keyFile)) output.err(`regent: waiting for the daemon to create ${keyFile}\n`);
  if (!(await waitUntil(() => existsSync(keyFile), keyFileTimeoutMs, 250)))
    throw new MachineError(`the key file ${keyFile} is missing`, { next: "Start the daemon, or copy the file from the daemon's host." });
  return publicKeyText(routeSigningKey(keyFile, readKeyFile));
}

async function calicoPools(infraEtcd: EtcdServers): Promise<string> {
  const next = "Check the infra-etcd settings, or set pool to the containers' network.";
  const pools = await readPools(infraEtcd).catch((error: unknown) => {
    throw new MachineError(`cannot read Calico's pools from the infra etcd: ${errorMessageOf(error)}`, { next });
  });
  if (pools.length === 0) throw new MachineError('the infra etcd contains no IPv4 pool of Calico', { next });
  return pools.join(',');
}

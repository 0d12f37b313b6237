/** Checks of the settings that `up` and `run` share. */
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { configuredAccess, refuseContainerFiles } from '../../adapters/backup/access.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { activeAgents, checkSchedulerLogin } from '../../adapters/mesos/operator.ts';
import { readNotifyConfig } from '../../adapters/notify/destinations.ts';
import { readSettingFile } from '../../adapters/setting-files.ts';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { principalSteps } from '../../domain/mesos/refusals.ts';
import { parseListen, settingSpecs, type Settings } from '../../domain/settings.ts';
import { error, failure, ok, warning, type Checks, type Result } from './result.ts';
import { checkPortFree, checkPrograms } from './host.ts';

const renewBeforeMs = 14 * 86_400_000;

export function sharedChecks(settings: Settings): Checks {
  return {
    'tls-cert': () => checkKeyPair('tls', settings.tlsCert, settings.tlsKey),
    mesos: () => checkMesos(settings),
    notify: async () =>
      settings.notify === undefined
        ? null
        : ok((await readNotifyConfig(settings.notify)).destinations.map(({ label }) => label).join(', ')),
    ...(settings.backupRepository !== undefined && {
      restic: () => checkPrograms({ restic: 'restic' }),
      backup: async () => {
        await refuseContainerFiles((await configuredAccess(settings)).location);
        return ok('password and credentials are readable');
      },
    }),
  };
}

/** Binds each configured address for a moment. `levelOf` rates one that is not available. */
export function addressChecks(settings: Settings, levelOf: (flag: string) => typeof error): Checks {
  const specs = settingSpecs.filter(({ flag }) => flag === 'inspect' || flag === 'metrics' || flag.endsWith('listen'));
  return Object.fromEntries(
    specs.map(({ key, flag }) => [
      flag,
      () => {
        const text = String(settings[key]);
        const listen = parseListen(text);
        return (
          listen &&
          checkPortFree(listen.address, listen.port, flag).then(
            () => ok(`${text} is free`),
            (cause: unknown) => failure(cause, levelOf(flag)),
          )
        );
      },
    ]),
  );
}

/** Checks the settings `PREFIX-cert` and `PREFIX-key`. */
export function checkKeyPair(prefix: string, certFile: string | undefined, keyFile: string | undefined): Result | null {
  if (certFile === undefined || keyFile === undefined) return null;
  const cert = readSettingFile(certFile, `${prefix}-cert`);
  const key = readSettingFile(keyFile, `${prefix}-key`);
  try {
    createSecureContext({ cert, key });
    const { validFromDate, validToDate } = new X509Certificate(cert);
    if (validFromDate.getTime() > Date.now()) return error(`${certFile} is not valid yet`, "Check this host's clock.");
    const leftMs = validToDate.getTime() - Date.now();
    const message = `${certFile} ${leftMs < 0 ? 'expired' : 'expires'} on ${validToDate.toISOString().slice(0, 10)}`;
    return leftMs > renewBeforeMs ? ok(message) : (leftMs < 0 ? error : warning)(message, 'Renew the certificate.');
  } catch (cause) {
    return error(
      `${certFile}: ${errorMessageOf(cause)}`,
      `Set ${prefix}-cert and ${prefix}-key to a PEM certificate and its own private key.`,
    );
  }
}

async function checkMesos({ mesos, ...settings }: Settings): Promise<Result | null> {
  if (mesos === undefined) return null;
  const access = readMesosAccess({ ...settings, mesos });
  try {
    const { length } = await activeAgents(access);
    await checkSchedulerLogin(access);
    if (length === 0) return error('Mesos has no active agent', 'Start the Mesos agents.');
    const message = `active agents: ${length}`;
    return length < 3 ? warning(message, 'Use three agents or more, so that etcd keeps its quorum when one fails.') : ok(message);
  } catch (cause) {
    const isRefused = cause instanceof RegentError && cause.code === 'REGENT_MESOS_REFUSED' && /: 40[13] /.test(cause.message);
    const fix = isRefused
      ? `Correct mesos-principal and mesos-secret-file, or the masters' credentials and ACLs. ${principalSteps}`
      : 'Start the Mesos masters, or correct mesos and mesos-ca.';
    return error(errorMessageOf(cause), fix);
  }
}

/** A test host with only Docker and Compose, and an account in the group `docker` that has a checkout. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates } from 'node:tls';
import { command } from '../../../../src/util/process.ts';
import { shellQuote } from '../../../../src/util/shell.ts';
import { within } from '../../../support/deadline.ts';
import { cachedArchive } from '../base.ts';
import { closeInput } from '../site/namespace.ts';
import { relay, runIn } from '../site/relay.ts';
import { TestHost, thisCheckout } from '../test-host.ts';

const system = join(import.meta.dirname, 'system.sh');

/** Boots the host. Its checkout's `.env` names an imported base image, so no image registry is used. */
export async function startDockerHost(cleanup: AsyncDisposableStack): Promise<TestHost> {
  const [archive, image] = await Promise.all([cachedArchive(system, 'host'), cachedArchive(system, 'image')]);
  const setup = [join(import.meta.dirname, 'mask-units.sh')];
  const host = cleanup.adopt(await TestHost.start('compose', { archive, setup }), (started) => started.destroy());
  await connectToPackageSources(cleanup, host);
  await command('cp', [image, host.path('/var/tmp/base.tar')]);
  const pack = 'git -C "$0" ls-files -z --cached --others --exclude-standard | tar -C "$0" --null --ignore-failed-read -T - -cf "$1"';
  await command('sh', ['-c', pack, thisCheckout, host.path('/var/tmp/checkout.tar')]);
  writeFileSync(host.path('/var/tmp/authorities.pem'), getCACertificates().join('\n'));
  writeFileSync(host.path('/var/tmp/apt.conf'), await command('apt-config', ['dump', 'Acquire::Check-Valid-Until']));
  await host.sh(readFileSync(join(import.meta.dirname, 'prepare.sh'), 'utf8'));
  return host;
}

/** Runs a script as the account, in its checkout. Resolves to both output streams, and rejects if a command fails. */
export function asUser(host: TestHost, script: string): Promise<string> {
  const inCheckout = shellQuote(`cd ~/regent; ${script}`);
  return host.sh(`runuser -u user -- bash --norc -euo pipefail -c ${inCheckout} 2>&1`, { timeoutMs: 40 * 60_000 });
}

/** Forwards a loopback port of this machine to the same port on the host's loopback. */
export async function forwardPort(cleanup: AsyncDisposableStack, host: TestHost, port: number): Promise<void> {
  const folder = cleanup.adopt(mkdtempSync(join(tmpdir(), 'regent-relay-')), (path) => rmSync(path, { recursive: true }));
  const path = join(folder, 'socket');
  await runIn(cleanup, host.pid, join(import.meta.dirname, '../site/forward.ts'), path, '127.0.0.1', String(port));
  await once(relay({ path }).listen(port, '127.0.0.1'), 'listening');
}

/** Gives the host outgoing connections through a user-mode network, which changes no link, route or rule of this machine. */
async function connectToPackageSources(cleanup: AsyncDisposableStack, host: TestHost): Promise<void> {
  const script = 'exec slirp4netns --configure --disable-host-loopback --exit-fd=4 --ready-fd=3 "$0" tap0 3>&1 4<&0 >&2';
  const child = cleanup.adopt(spawn('sh', ['-c', script, String(host.pid)], { stdio: ['pipe', 'pipe', 'inherit'] }), closeInput);
  await within('slirp4netns is ready', once(child.stdout, 'data'));
  await host.sh('echo nameserver 10.0.2.3 >/etc/resolv.conf');
}

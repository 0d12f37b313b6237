/** `watch-gateway.ts FAULT_FILE FLOATING_ADDRESS OWN_GATEWAY PEER_GATEWAY…`: tells keepalived whether this host may hold the address. */
import { existsSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { restartIfCompiled } from '../util/compile-cache.ts';
import { replaceFile } from '../util/files.ts';
import { compareWithPeers, nextEligibility } from '../modes/servers/parts/floating-address/eligibility.ts';
import { probeReadiness, probeRoute } from '../modes/servers/parts/floating-address/probe.ts';

restartIfCompiled();

const intervalMs = 1_000;
/** How long a successful readiness probe is trusted while the route stays open. */
const readyForMs = { holder: 5_000, backup: 60_000 };

const [faultFile = '', floatingAddress, ownGateway = '', ...peerGateways] = process.argv.slice(2);

const holdsAddress = (): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === floatingAddress));

let readyAtMs = Number.NEGATIVE_INFINITY;
let worseSinceMs: number | null = null;

for (;;) {
  const isDue = performance.now() - readyAtMs > readyForMs[holdsAddress() ? 'holder' : 'backup'];
  const { own, peers } = await compareWithPeers(
    await (isDue ? probeReadiness : probeRoute)(ownGateway),
    () => probeReadiness(ownGateway),
    () => Promise.all(peerGateways.map(probeReadiness)),
  );
  if (own !== 'ready') readyAtMs = Number.NEGATIVE_INFINITY;
  else if (isDue) readyAtMs = performance.now();

  // Read the file each time, because the gateway's unit also writes it.
  const isEligible = existsSync(faultFile) && readFileSync(faultFile, 'utf8') === '0\n';
  const next = nextEligibility({ isEligible, worseSinceMs }, own, peers, performance.now());
  worseSinceMs = next.worseSinceMs;
  if (next.isEligible !== isEligible) {
    replaceFile(faultFile, next.isEligible ? '0\n' : '1\n', { suffix: '.partial' });
    const others = peers.length > 0 ? `, the others are ${peers.join(' and ')}` : '';
    process.stdout.write(`${next.isEligible ? 'eligible' : 'not eligible'} for the floating address: this gateway is ${own}${others}\n`);
  }
  await delay(intervalMs);
}

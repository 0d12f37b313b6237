/** Runs scenarios on one deployment, and continues after a failed one if the cluster recovers. */
import { randomInt } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { Argument, InvalidArgumentError, Option, program } from 'commander';
import { baseArchive } from '../../hosts/base.ts';
import { interruptDeploy } from '../../hosts/lifecycle-checks.ts';
import { DeployedCluster } from '../../hosts/site/deployed-cluster.ts';
import { prepareCheckout } from '../../hosts/site/prepare-checkout.ts';
import { Site } from '../../hosts/site/site.ts';
import { User } from '../../hosts/site/user.ts';
import { checkRestore } from './restore.ts';
import type { Stage } from './scenario.ts';
import { play, revertFaults, scenarios } from './scenarios.ts';

function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

program
  .name('npm run soak --')
  .addArgument(new Argument('[scenario...]', 'default: all').choices([...scenarios.keys(), 'restore']))
  .addOption(new Option('--debian <release>', 'of the control hosts').choices(['12', '13']).default('12'))
  .option('--seed <number>', 'for storage, partition and mixed', wholeNumber, randomInt(1e6))
  .addOption(new Option('--seeds <count>', 'for storage and partition').choices(['1', '2', '3']).default('3'))
  .option('--faults <number>', 'for mixed', wholeNumber, 25)
  .option('--upgrades <number>', 'for upgrade', wholeNumber, 1)
  .parse();
const { debian, seed, seeds, faults, upgrades } = program.opts<{
  debian: string;
  seed: number;
  seeds: string;
  faults: number;
  upgrades: number;
}>();
const isSelected = (name: string): boolean => program.args.length === 0 || program.args.includes(name);

const log = (message: string): void => void process.stdout.write(`${new Date().toISOString().slice(11, 21)} ${message}\n`);

await prepareCheckout();
if (isSelected('add-remove')) await baseArchive(13);
const site = await Site.start(3, { debian: debian === '13' ? 13 : 12 });
const cluster = new DeployedCluster(site);
cluster.configure({ 'storage-size': '4G' });
const failed: string[] = [];

async function reportFailure(name: string, error: unknown): Promise<void> {
  failed.push(name);
  process.exitCode = 1;
  log(`${name}: FAILED: ${inspect(error)}`);
  const file = join(mkdtempSync(join(tmpdir(), 'regent-soak-')), 'journals.log');
  writeFileSync(file, await cluster.journals(20_000));
  log(`the journals are in ${file}`);
}

try {
  log(`deploying to Debian ${debian}, seed ${seed}`);
  if (isSelected('interrupted'))
    for (const unit of ['mesh', 'ceph-mon', 'ceph-osd', 'daemon']) await interruptDeploy(cluster, site.server(2), unit);
  await cluster.deploy();
  await using client = await cluster.client();
  const counts = { seedCount: Number(seeds), faultCount: faults, upgradeCount: upgrades };
  const shared = { site, cluster, client, user: new User(site, client), seed, ...counts };
  const attempt = async (name: string, work: (stage: Stage) => Promise<void>): Promise<void> => {
    try {
      await work({ ...shared, log: (message) => log(`${name}: ${message}`) });
      log(`${name}: passed`);
    } catch (error) {
      await reportFailure(name, error);
      await revertFaults(cluster);
    }
  };
  for (const [name, scenario] of scenarios) if (isSelected(name)) await attempt(name, (stage) => play(scenario, stage));
  // Last, because the client does not trust the restored cluster's certificate.
  if (isSelected('restore')) {
    await checkRestore(cluster, client);
    log('restore: passed');
  }
} catch (error) {
  await reportFailure('the run', error);
} finally {
  await site.destroy();
}
if (failed.length > 0) log(`FAILED: ${failed.join(', ')}`);

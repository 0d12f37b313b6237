/** The life of one deployment, from the last release to `undeploy`. Run one step with `./regent test journeys --step servers/upgrade`. */
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { journey, step, type StepOptions } from '../../support/journey.ts';
import { all } from '../../support/tags.ts';
import { checkDatabase } from '../hosts/database-checks.ts';
import { checkDataFolders, checkDataIsKept } from '../hosts/data-checks.ts';
import { checkMove, deployRelease, smallStore } from '../hosts/deployed-upgrade.ts';
import { checkPowerCut, checkUndeploy, interruptDeploy, readConfiguration } from '../hosts/lifecycle-checks.ts';
import { checkOperatorCommands } from '../hosts/operator-checks.ts';
import { checkNewShareIsTested } from '../hosts/own-storage-checks.ts';
import { lastRelease } from '../hosts/releases.ts';
import { checkSecurity } from '../hosts/security-checks.ts';
import { DeployedCluster } from '../hosts/site/deployed-cluster.ts';
import type { JupyterClient } from '../hosts/site/jupyter-client.ts';
import { Site } from '../hosts/site/site.ts';
import { User } from '../hosts/site/user.ts';
import { checkShareUnderFaults } from '../hosts/share-faults.ts';
import { checkCellUsesShare } from '../hosts/storage-checks.ts';

const cleanup = new AsyncDisposableStack();
let cluster: DeployedCluster;
let bare: readonly string[];
let deployment: Promise<JupyterClient> | undefined;
let storage: Promise<unknown> | undefined;

/** Deploys once, and returns a client of the deployment. */
function deployOnce(deploy: () => Promise<unknown>): Promise<JupyterClient> {
  return (deployment ??= cluster.withJournals(deploy()).then(async () => cleanup.use(await cluster.client({ slowdown: 4 }))));
}

/**
 * Declares a step with one test. If no earlier step has deployed, it deploys this checkout first.
 * CI leaves it out, because a whole deployment starves on two slow cores.
 */
function deployedStep(
  name: string,
  title: string,
  check: (client: JupyterClient, t: TestContext) => Promise<void>,
  options?: StepOptions,
): void {
  const defineTest = (): void => {
    test(title, async (t) => cluster.withJournals(check(await deployOnce(() => cluster.deploy(smallStore)), t), 300));
  };
  step(name, defineTest, undefined, { ...all, ...options });
}

/** Stops the first `deploy` as soon as the share is mounted. */
async function deployStorage(): Promise<void> {
  cluster.configure(smallStore);
  await interruptDeploy(cluster, cluster.site.server(1), 'containerd');
  await cluster.storageHealed();
}

/** Declares a step with one test that needs only the storage. */
function storageStep(name: string, title: string, check: (t: TestContext) => Promise<void>): void {
  step(name, () => {
    test(title, async (t) => {
      await (storage ??= deployment ?? cluster.withJournals(deployStorage()));
      await cluster.withJournals(check(t), 300);
    });
  });
}

journey("the servers' journey", () => {
  before(async () => {
    cluster = new DeployedCluster(cleanup.adopt(await Site.start(), (site) => site.destroy()));
    bare = await readConfiguration(cluster.site);
  });
  after(() => cleanup.disposeAsync());

  step('servers/share-test', () => {
    test('doctor passes a folder that all hosts share, and deploy refuses one that they do not', () => checkNewShareIsTested(cluster));
  });

  const deployLastRelease = (): void => {
    test(`${lastRelease.version} takes bare servers to a URL at which a cell runs`, async () => {
      const client = await deployOnce(() => deployRelease(cluster, lastRelease));
      await client.assertCellRuns();
    });
  };
  step('servers/release', deployLastRelease, undefined, all);

  deployedStep(
    'servers/upgrade',
    'an interrupted upgrade moves the share from GlusterFS to CephFS, and keeps all data',
    (client, t) => checkMove(cluster, client, t),
    { after: ['servers/release'] },
  );

  deployedStep('servers/commands', 'operator commands work from the workstation, and another deploy changes nothing', async () => {
    await cluster.redundant();
    await checkOperatorCommands(cluster);
    const { changes, restarted } = await cluster.deploy();
    assert.deepEqual({ changes, restarted }, { changes: [], restarted: [] });
  });

  deployedStep('servers/egress', 'pandas reads PostgreSQL by its name, and another port stays closed', (client) =>
    checkDatabase(cluster, client),
  );

  deployedStep('servers/security', 'only members reach the services, and nothing crosses the network in clear text', () =>
    checkSecurity(cluster),
  );

  deployedStep('servers/data', 'deploy checks the data folders, and shows them in the running containers', (client) =>
    checkDataFolders(cluster, client),
  );

  deployedStep(
    'servers/power-cut',
    'a power cut of the host with every leading role loses no save, and the host rejoins',
    async (client, t) => {
      await checkPowerCut(cluster, client, new User(cluster.site, client), t);
      await checkCellUsesShare(client);
    },
  );

  storageStep('servers/share-faults', 'all hosts write in one folder during a partial partition and a crash', (t) =>
    checkShareUnderFaults(cluster, ['partial partition', 'crash'], t),
  );

  storageStep('servers/undeploy', 'undeploy restores the hosts, and keeps the data', async () => {
    await checkUndeploy(cluster, bare);
    await checkDataIsKept(cluster);
  });
});

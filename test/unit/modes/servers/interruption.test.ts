/** Cuts the connection after each change that a command makes, then runs another command. The site checks the quorum throughout. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { deployedSite, SimulatedSite } from './simulated-site.ts';

type Step = (site: SimulatedSite) => Promise<unknown>;

async function atEveryStep(create: () => Promise<SimulatedSite>, command: Step, afterwards: Step): Promise<void> {
  for (let count = 1; ; count += 1) {
    using site = await create();
    site.interruptAfter = count;
    const failure = await command(site).then(
      () => null,
      (error: unknown) => error,
    );
    if (failure === null) return assert.ok(count > 5);
    if (site.log.length < count) throw failure;
    const place = site.log.join('; ');
    site.interruptAfter = Infinity;
    await afterwards(site).catch((cause: unknown) => Promise.reject(new Error(`interrupted after: ${place}`, { cause })));
  }
}

const deployTo =
  (...[numbers, options]: Parameters<SimulatedSite['deploy']>): Step =>
  async (site) => {
    await site.deploy(numbers, options);
    site.requireConverged(numbers);
  };

const deployedThen = (change: (site: SimulatedSite) => unknown) => async (): Promise<SimulatedSite> => {
  const site = await deployedSite();
  change(site);
  return site;
};

const withWorker = (): Promise<SimulatedSite> => deployedSite([1, 2, 3, 4]);

test('a first deploy resumes', () => atEveryStep(async () => new SimulatedSite(), deployTo([1, 2, 3]), deployTo([1, 2, 3])));

test('an upgrade with a new container setting resumes', () => {
  const upgrade = deployTo([1, 2, 3], { version: '2', values: { mem: '512' } });
  return atEveryStep(deployedSite, upgrade, async (site) => {
    await upgrade(site);
    assert.equal(site.containerSettings['mem'], '512');
  });
});

test('an interrupted upgrade can be rolled back', () =>
  atEveryStep(deployedSite, deployTo([1, 2, 3], { version: '2', values: { mem: '512' } }), async (site) => {
    await deployTo([1, 2, 3])(site);
    assert.equal(site.containerSettings['mem'], undefined);
  }));

test('the replacement of a live host resumes, and leaves no service on it', () =>
  atEveryStep(withWorker, deployTo([4, 2, 3]), async (site) => {
    await deployTo([4, 2, 3])(site);
    assert.deepEqual([site.server(1).active.size, site.server(1).facts.secrets], [0, {}]);
  }));

test('an interrupted replacement can be reverted', () => atEveryStep(withWorker, deployTo([4, 2, 3]), deployTo([1, 2, 3])));

test('the replacement of a reinstalled host resumes', () =>
  atEveryStep(
    deployedThen((site) => site.reinstall(2)),
    deployTo([1, 2, 3]),
    deployTo([1, 2, 3]),
  ));

test('a successor that dies while it joins can itself be replaced', () =>
  atEveryStep(
    deployedThen((site) => (site.server(1).isOn = false)),
    deployTo([4, 2, 3]),
    (site) => {
      site.server(4).isOn = false;
      return deployTo([5, 2, 3])(site);
    },
  ));

test('undeploy resumes', () =>
  atEveryStep(
    deployedSite,
    (site) => site.undeploy([1, 2, 3]),
    async (site) => {
      await site.undeploy([1, 2, 3]);
      for (const { active, enabled, paths, facts } of [1, 2, 3].map((number) => site.server(number)))
        assert.deepEqual([...active, ...enabled, ...readdirSync(paths.units), facts.record?.state], ['stopped']);
    },
  ));

test('a deploy follows an interrupted undeploy', () => atEveryStep(deployedSite, (site) => site.undeploy([1, 2, 3]), deployTo([1, 2, 3])));

/** Runs each scenario of checkpoint/scenarios.py against real kernels of the node image. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { tryCommand } from '../../src/util/process.ts';
import { slowTest } from '../extent.ts';
import { noNode, NodeRoot } from './ports/real-node.ts';

const folder = join(import.meta.dirname, 'checkpoint');
const scenarios = readFileSync(join(folder, 'scenarios.py'), 'utf8').matchAll(/^def (test_\w+)/gm);

/** Further variants of the scenarios with a full share, with corrupt files and with the debugger. */
const slowScenarios = /an_outage_of_the_share|an_unreadable_checkpoint|a_fork_handler/;

describe('kernel checkpoints', { skip: noNode, concurrency: 2 }, () => {
  let root: NodeRoot;
  before(() => void (root = new NodeRoot()));
  after(() => root.remove());

  for (const [, name = ''] of scenarios)
    void (slowScenarios.test(name) ? slowTest : test)(name.slice('test_'.length).replaceAll('_', ' '), async () => {
      const args = [join(folder, 'container.sh'), root.image, name, join(root.folder, name)];
      const { exitCode, stdout, stderr } = await tryCommand('sh', args, { timeoutMs: 600_000 });
      assert.equal(exitCode, 0, stdout + stderr);
    });
});

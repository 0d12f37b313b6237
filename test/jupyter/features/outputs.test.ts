// @tags long
/** Kept outputs, in real containers of the node image and a network of their own. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { installPythonFixture } from '../../fixtures/install.ts';
import { Fleet } from './kernels/fleet.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { clientCases } from './outputs/clients.ts';
import { heldCases } from './outputs/held.ts';
import { lostCellCases } from './outputs/lost-cells.ts';
import { pageCases } from './outputs/pages.ts';
import { widgetCases } from './outputs/widgets.ts';
import { noNode } from '../../contract/ports/real-node.ts';
import { ci } from '../../support/tags.ts';

function cases(): void {
  let fleet: Fleet;
  before(async () => {
    fleet = await Fleet.create();
    fleet.placement = 'spread';
    const first = await fleet.add();
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.serve(first);
    cpSync(join(installPythonFixture('tqdm').folder, 'tqdm'), join(fleet.share, 'notebooks/tqdm'), { recursive: true });
  });
  after(() => fleet.close());

  clientCases(() => fleet);
  heldCases(() => fleet);
  widgetCases(() => fleet);
  // These come last, because they kill containers.
  pageCases(() => fleet);
  lostCellCases(() => fleet);
}

if (isInNamespace) describe('outputs', cases);
else {
  // rerunInNamespace has its own timeout.
  test('kept outputs in real containers', { skip: noNode, timeout: Infinity, ...ci }, (t) => {
    // The namespace has no route to the package index.
    installPythonFixture('tqdm');
    return rerunInNamespace(t, import.meta.filename);
  });
}

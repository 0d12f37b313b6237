import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { World } from './world.ts';

export function welcomeCases(current: () => World): void {
  const add = '/usr/lib/regent/add-welcome';
  /** Runs a script as the user on a new share of its own, and lists the notebooks. */
  const notebooksAfter = (script: string): string =>
    current().fleet.follower.container.inside(`set -e
      trap 'ln -sfT /mnt/regent/share /shared' EXIT
      ln -sfT "$(chpst -u regent:regent mktemp -d -p /tmp)" /shared
      chpst -u regent:regent sh -ec 'cd /shared; mkdir -p home notebooks .jupyter; ${script}; ls notebooks'`);

  test('a new share gets one Welcome notebook, also from several containers and beside a storage probe', () => {
    assert.equal(notebooksAfter(`touch notebooks/.probe-1; ${add} & ${add} & ${add}; wait`), 'Welcome.ipynb\n');
  });

  test('a deleted Welcome notebook stays deleted', () => {
    assert.equal(notebooksAfter(`${add}; rm notebooks/Welcome.ipynb; ${add}`), '');
  });

  test('a share that has been in use, or has files, gets no Welcome notebook', () => {
    assert.equal(notebooksAfter(`/usr/lib/regent/prepare-home; ${add}`), '');
    assert.equal(notebooksAfter(`touch notebooks/mine; ${add}`), 'mine\n');
  });
}

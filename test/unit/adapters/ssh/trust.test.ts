import assert from 'node:assert/strict';
import { test } from 'node:test';
import { certificateLifetimeMs, serialOf, type Authority } from '../../../../src/adapters/ssh/authority.ts';
import { createTrust } from '../../../../src/adapters/ssh/trust.ts';
import { revokeAllBut } from '../../../../src/protocols/ssh/certificates.ts';
import { node } from './scripted-pool.ts';

function cluster() {
  const state = { names: [null, node.taskId], nowMs: 10 * certificateLifetimeMs, hostCas: ['ca'] };
  const signHost: Authority['signHost'] = (_key, _taskId, principals) => principals.join();
  const authority = { hostCas: state.hostCas, userCas: [], daemonKeys: [], signHost } as unknown as Authority;
  return { state, trust: createTrust({ clusterName: 'demo', names: () => state.names, authority, now: () => state.nowMs }) };
}

test('certificates are due at half of their life, after the clock was set back, and under a new authority', () => {
  const { state, trust } = cluster();
  const given = trust.given(node);
  const isDueAfter = (share: number): boolean => ((state.nowMs = given.atMs + share * certificateLifetimeMs), trust.isDue(given));
  assert.deepEqual([0.5, -0.5, 0.49, 0].map(isDueAfter), [true, true, false, false]);
  state.hostCas.push('next');
  assert.equal(trust.isDue(given), true);
});

test('a container is certified under its current name, and is revoked when it loses it', () => {
  const { state, trust } = cluster();
  const given = trust.given(node);
  const legacy = ['demo user', 'demo host'];
  const seen = () => [trust.hostCertificate(node, 'key').text, trust.isRenamed(node, given), trust.revocationList()];
  assert.deepEqual(seen(), ['demo-1,task,127.0.0.1\n', false, revokeAllBut([serialOf(node.taskId)], legacy)]);
  state.names = ['successor'];
  assert.deepEqual(seen(), ['task,127.0.0.1\n', true, revokeAllBut([serialOf('successor')], legacy)]);
});

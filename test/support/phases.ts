import assert from 'node:assert/strict';
import type { Failover } from '../../src/domain/monitoring/failovers.ts';

export function assertPhasesAddUp({ phases, downtimeMs }: Failover): void {
  const parts = Object.values(phases ?? assert.fail('the failover has no phases'));
  assert.ok(parts.length === 4 && parts.every((ms) => Number.isInteger(ms) && ms >= 0), JSON.stringify(phases));
  assert.equal(
    parts.reduce((sum, ms) => sum + ms),
    downtimeMs,
  );
}

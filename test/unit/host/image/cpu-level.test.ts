import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireCpuForNumpy } from '../../../../src/host/image/cpu-level.ts';

const baseline = 'processor\t: 0\nflags\t\t: fpu sse sse2 lm pni cx16 lahf_lm';

test('a CPU that cannot run NumPy is refused with its missing features and the fix', () => {
  assert.throws(() => requireCpuForNumpy(`${baseline}\n`), { message: /lacks popcnt, ssse3, sse4_1, sse4_2$/, next: /CPU type/ });
});

test('a CPU with all features, or with unknown ones, is accepted', () => {
  for (const cpuinfo of [`${baseline} ssse3 sse4_1 sse4_2 popcnt\n`, '']) assert.doesNotThrow(() => requireCpuForNumpy(cpuinfo));
});

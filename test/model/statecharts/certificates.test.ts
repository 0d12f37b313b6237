/** The model of the statechart that renews certificates during a pause. */
import assert from 'node:assert/strict';
import { certificateLifetimeMs } from '../../../src/adapters/ssh/authority.ts';
import { certificatesMachine } from '../../../src/machines/containers/certificates.machine.ts';
import { describeStatechart } from './statechart.ts';

describeStatechart(certificatesMachine, {
  inputs: [undefined],
  events: () => [],
  answers: { renewCertificates: () => [undefined] },
  shape: () => null,
  rests: [],
  laws: {
    'checks at least ten times per certificate lifetime, whatever the outcome of the last check': () => {
      let checkedMs = 0;
      return ({ started, atMs }) => {
        assert.ok(atMs - checkedMs <= certificateLifetimeMs / 10);
        if (started.length > 0) checkedMs = atMs;
      };
    },
  },
});

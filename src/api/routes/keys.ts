import { streamRoute } from '../route.ts';
import * as s from '../schema.ts';

export const rotateKeys = streamRoute({
  id: 'rotateKeys',
  method: 'POST',
  path: '/v1/rotate',
  summary: 'Rotate all SSH keys; an interrupted rotation continues with the next request',
  line: s.object({ sentence: s.string('A completed step') }),
});

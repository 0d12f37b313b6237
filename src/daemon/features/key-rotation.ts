import { renewKeys } from '../../adapters/ssh/renewal.ts';
import { rotateKeys } from '../../api/routes/keys.ts';
import type { ReportEvent } from '../../domain/events/catalog.ts';
import type { Feature } from '../context.ts';

/** Rotations run one at a time. One stops when its client disconnects, and the next continues from there. */
export const keyRotation: Feature = ({ api, authority, shell, nodes, emit }) => {
  let previous: Promise<unknown> = Promise.resolve();
  api.stream(rotateKeys, (_, { send, signal }) => {
    const report: ReportEvent = (event) => {
      emit(event);
      send({ sentence: event.sentence });
    };
    const rotation = previous.then(() => renewKeys({ authority, shell, nodes, report, signal }));
    previous = rotation.catch(() => {});
    return rotation;
  });
};

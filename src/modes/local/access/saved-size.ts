import type { Feature } from '../../../daemon/context.ts';
import { recordSize } from './cluster-files.ts';

/** Saves a local cluster's new size for `verify` and the next `up`. A remote client that scales it cannot write those files. */
export const savedSize: Feature = ({ settings, onEvent, log }) => {
  onEvent(({ code, fields }) => {
    try {
      if (code === 'cluster.scaling') recordSize(settings.name, fields.to);
    } catch (err) {
      log.error({ err }, 'cannot save the new size');
    }
  });
};

import { createRequire } from 'node:module';
import type moment from 'moment-timezone';

const require = createRequire(import.meta.url);

/** Loads moment-timezone on first use, because it would slow down the start of every command. */
export const zoneDatabase = (): Pick<typeof moment.tz, 'zone'> => (require('moment-timezone') as typeof moment).tz;

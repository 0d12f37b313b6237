/** The logger of Regent's auxiliary services. */
import { createRequire } from 'node:module';
import type Pino from 'pino';

const require = createRequire(import.meta.url);

/** Writes one JSON line per entry, with `level`, `time` and the message as `event`. */
export function createLogger(level = 'info', stream: NodeJS.WritableStream = process.stdout): Pino.Logger {
  const pino = require('pino') as typeof Pino;
  return pino(
    {
      level,
      base: null,
      messageKey: 'event',
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    stream,
  );
}

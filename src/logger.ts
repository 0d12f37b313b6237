/** The logger of Regent's auxiliary services. */
import pino, { type Logger } from 'pino';

/** Writes one JSON line per entry, with `level`, `time` and the message as `event`. */
export function createLogger(level = 'info', stream: NodeJS.WritableStream = process.stdout): Logger {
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

/** Felix's log, on standard error. */
import { createLogger } from '../../../logger.ts';

/** pino's level for each of Calico's severities. */
const levels = { debug: 'debug', info: 'info', warning: 'warn', error: 'error', fatal: 'fatal', none: 'silent' } as const;

export type Log = (severity: Exclude<keyof typeof levels, 'none'>, message: string) => void;

/** @param threshold the value of FELIX_LOGSEVERITYSCREEN, such as `Warning`; an unknown value means `Info` */
export function createLog(threshold: string): Log {
  const logger = createLogger(new Map(Object.entries(levels)).get(threshold.toLowerCase()), process.stderr);
  return (severity, message) => logger[levels[severity]](message);
}

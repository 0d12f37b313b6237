/** Felix's log, on standard error. */
import { createLogger } from '../../../util/logger.ts';

/** pino's level for each of Calico's severities. */
const levels = { debug: 'debug', info: 'info', warning: 'warn', error: 'error', fatal: 'fatal', none: 'silent' } as const;

export type Log = (severity: Exclude<keyof typeof levels, 'none'>, message: string) => void;

/** @param threshold the value of FELIX_LOGSEVERITYSCREEN, such as `Warning`; an unknown value means `Info` */
export function createLog(threshold: string): Log {
  const severities = Object.keys(levels);
  const least = severities.indexOf(severities.includes(threshold.toLowerCase()) ? threshold.toLowerCase() : 'info');
  // Created on demand: a healthy Felix logs nothing at `Warning`, and then does not load pino.
  let logger: ReturnType<typeof createLogger> | undefined;
  return (severity, message) => {
    if (severities.indexOf(severity) >= least) (logger ??= createLogger('debug', process.stderr))[levels[severity]](message);
  };
}

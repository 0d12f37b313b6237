/** The daemon's logger. It writes JSON to stdout, and keeps the latest lines for `regent logs`. */
import { pino, type Logger } from 'pino';
import { nameHintsInJson } from '../domain/hint.ts';
import type { Settings } from '../domain/settings.ts';

const keptCharacters = 256 * 1024;

export interface DaemonLog {
  readonly log: Logger;
  /** Oldest first, each with its newline. */
  readonly recentLogLines: () => readonly string[];
  /** Returns the function that unsubscribes. */
  readonly onLogLine: (listener: (line: string) => void) => () => void;
}

export function createLog({ name, logLevel }: Pick<Settings, 'name' | 'logLevel'>): DaemonLog {
  const lines: string[] = [];
  let characters = 0;
  const listeners = new Set<(line: string) => void>();
  const streamWrite = (json: string): string => {
    const line = nameHintsInJson(json, name);
    lines.push(line);
    characters += line.length;
    while (characters > keptCharacters) characters -= lines.shift()?.length ?? 0;
    for (const listener of listeners) listener(line);
    return line;
  };
  return {
    log: pino({ level: logLevel, base: { cluster: name }, hooks: { streamWrite } }),
    recentLogLines: () => [...lines],
    onLogLine: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
}

import { once } from 'node:events';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { activeAgents } from '../../adapters/mesos/operator.ts';
import { getSettings, listAgents, readLog } from '../../api/routes/diagnostics.ts';
import { settingSpecs } from '../../domain/settings.ts';
import { shownValue } from '../../domain/settings/effective.ts';
import type { Feature } from '../context.ts';

export const diagnosticRoutes: Feature = ({ api, settings, recentLogLines, onLogLine }) => {
  api.handle(listAgents, async () => ({ agents: await activeAgents(readMesosAccess(settings)) }));

  api.handle(getSettings, async () => {
    const given = settingSpecs.filter(({ key, commands }) => settings[key] !== undefined && !commands.includes('deploy'));
    return { settings: Object.fromEntries(given.map(({ key, flag }) => [flag, shownValue(flag, String(settings[key]))])) };
  });

  api.stream(readLog, async ({ lines = Infinity, follow = false }, { send, signal }) => {
    const sendLine = (line: string): void => send({ line: line.trimEnd() });
    const recent = recentLogLines();
    for (const line of recent.slice(Math.max(0, recent.length - lines))) sendLine(line);
    if (!follow || signal.aborted) return;
    const unsubscribe = onLogLine(sendLine);
    await once(signal, 'abort');
    unsubscribe();
  });
};

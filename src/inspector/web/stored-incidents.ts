import { useEffect, useState } from 'react';
import { session } from '#inspector/web/session.ts';
import type { Incident as StoredIncident } from '../../domain/monitoring/incidents.ts';

const refreshEveryMs = 5_000;

export interface StoredIncidents {
  readonly incidents: readonly StoredIncident[];
  /** Why the list may be incomplete. */
  readonly problem: string | null;
}

/** The incidents that the daemon has stored, oldest first. There are none for a demo or a file. */
export function useStoredIncidents(): StoredIncidents {
  const [stored, setStored] = useState<StoredIncidents>({ incidents: [], problem: null });
  const hasArchive = session.hello?.hasArchive === true;
  useEffect(() => {
    if (!hasArchive) return undefined;
    const refresh = async (): Promise<void> => {
      try {
        const response = await fetch(new URL('recordings', location.href), { credentials: 'same-origin' });
        if (!response.ok) throw new Error(await response.text());
        setStored({ incidents: (await response.json()) as readonly StoredIncident[], problem: null });
      } catch (error) {
        setStored(({ incidents }) => ({ incidents, problem: `Earlier incidents may be missing. ${(error as Error).message}` }));
      }
    };
    void refresh();
    const timer = setInterval(() => session.connection === 'live' && !document.hidden && void refresh(), refreshEveryMs);
    return () => clearInterval(timer);
  }, [hasArchive]);
  return stored;
}

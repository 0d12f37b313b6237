import { parseInspect } from '../../domain/settings.ts';
import type { Feature } from '../context.ts';

/** With standbys, only the active daemon serves the inspector. */
export const inspectorListener: Feature = async ({ settings, inspector, log, onActive, onStop }) => {
  const listen = parseInspect(settings.inspect);
  const serve = async (): Promise<void> => {
    if (listen !== null) await inspector.serve(listen.address, listen.port);
    log.info({ inspector: inspector.address() }, 'inspector');
  };
  onStop(() => inspector.close());
  if (settings.standbys > 0) onActive(serve);
  else await serve();
};

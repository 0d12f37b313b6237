/** Embeds an inspector in a program, by wiring together a feed, an XState source and a server. */
import type { InspectionEvent } from 'xstate';
import type { Archive } from './archive.ts';
import type { Clock } from './clock.ts';
import type { Controls } from './control.ts';
import { createFactsTeller } from './facts-teller.ts';
import { deflated } from './deflated.ts';
import { createFeed, type Feed, type FeedOptions } from './feed.ts';
import { createRedactor } from './plain.ts';
import { startInspector, type InspectorOptions, type InspectorServer } from './server.ts';
import { createXStateSource } from './xstate-source.ts';

export interface AttachOptions
  extends Pick<InspectorOptions, 'tls' | 'hostNames' | 'path' | 'pageFolder' | 'command'>, Pick<FeedOptions, 'isQuiet'> {
  readonly clock: Clock;
  /** An id that is unique to this execution of the program. */
  readonly run: string;
  /** Shown in the page's header. */
  readonly title: string;
  readonly source: string;
  readonly token: string;
  /** Values to redact, in addition to the tokens. */
  readonly secrets: readonly string[];
  /** The token that allows sending events, and a JSON Schema for each event type that may be sent. `null` disables sending. */
  readonly control: { readonly token: string; readonly schemas: Readonly<Record<string, object>> } | null;
  /** Names of repetitive actors, such as pollers, whose older events are compacted. */
  readonly routine?: readonly string[];
  readonly facts?: (events: readonly unknown[]) => object | null;
  /** Applied to the texts of this program, but not to those of other programs that connect. */
  readonly rewrite?: (text: string) => string;
  /** Whether a key in this program's data is an id. Its value is not redacted for a word such as `token` in it. */
  readonly isIdKey?: (key: string) => boolean;
  /** Called once for each distinct message. An error in the inspector does not stop the program. */
  readonly onTrouble: (message: string, error: unknown) => void;
}

export interface Inspector extends Pick<InspectorServer, 'setTokens' | 'setCertificate'> {
  /** Redacts these values too from now on. */
  addSecrets(secrets: readonly string[]): void;
  /** Lets the page open stored recordings. Call this before `serve`. */
  setArchive(archive: Archive): void;
  readonly feed: Feed;
  /** For `createActor(…, { inspect })`. */
  readonly inspect: (event: InspectionEvent) => void;
  /** Call this when the result of `facts` has changed without a statechart event. */
  readonly factsChanged: () => void;
  /**
   * Starts the server. On failure it resolves to `null` and retries in the background, because a previous process may still hold the port.
   * It never rejects.
   */
  serve(host: string, port: number): Promise<InspectorServer | null>;
  /** The page's URL without the token; `null` until the server listens. */
  address(): string | null;
  close(): Promise<void>;
}

const retryDelayMs = 2_000;
/** The minimum interval between reads of the facts. It is too short for a viewer to notice. */
const factsEveryMs = 20;

export function attachInspector({
  clock,
  run,
  title,
  source,
  token,
  secrets,
  control,
  routine = [],
  isQuiet = () => false,
  facts,
  rewrite,
  isIdKey,
  onTrouble,
  ...serverOptions
}: AttachOptions): Inspector {
  const hidden = [token, ...(control === null ? [] : [control.token]), ...secrets];
  const redactor = createRedactor(hidden, rewrite, isIdKey);
  const foreignRedactor = createRedactor(hidden);
  const addSecrets = (added: readonly string[]): void => {
    redactor.addSecrets(added);
    foreignRedactor.addSecrets(added);
  };
  let tokens: [token: string, controlToken: string | null] = [token, control?.token ?? null];
  let { tls } = serverOptions;
  const feed = createFeed({ clock, run, title: redactor.text(title), source, pack: deflated, routine, isQuiet });
  const reported = new Set<string>();
  const reportOnce = (message: string, error: unknown): void => {
    if (reported.has(message)) return;
    reported.add(message);
    onTrouble(message, error);
  };
  const onFactsError = (error: unknown): void => reportOnce("the inspector cannot read the program's facts", error);
  const teller =
    facts === undefined ? null : createFactsTeller({ feed, clock, redactor, facts, everyMs: factsEveryMs, onTrouble: onFactsError });
  const watched = createXStateSource({
    feed,
    clock,
    redactor,
    isImmutable: true,
    program: { id: 'main', kind: 'native', label: redactor.text(title) },
    onTrouble: (error) => reportOnce('the inspector cannot record an event', error),
    ...(teller !== null && { facts: teller }),
  });
  let server: InspectorServer | null = null;
  let archive: Archive | undefined;
  let isClosed = false;
  let cancel = (): void => {};

  /** The module is loaded on demand, because most programs do not enable control. */
  const controlsFor = async (schemas: Readonly<Record<string, object>>): Promise<Controls> =>
    (await import('./control.ts')).createControls({ feed, clock, redactor, actorOf: watched.actor, schemas });

  const serve = async (host: string, port: number): Promise<InspectorServer | null> => {
    try {
      server = await startInspector({
        feed,
        clock,
        redactor: foreignRedactor,
        host,
        port,
        ...serverOptions,
        ...(tls !== undefined && { tls }),
        ...(archive !== undefined && { archive }),
        token,
        ...(control !== null && { control: { token: control.token, controls: await controlsFor(control.schemas) } }),
      });
      // The tokens or the certificate may have changed while the server was starting. It has not handled a request yet.
      server.setTokens(...tokens);
      if (tls !== undefined) server.setCertificate(tls);
      if (isClosed) await server.close();
      return server;
    } catch (error) {
      reportOnce(`the inspector cannot listen on ${host}:${port}, retrying`, error);
      if (!isClosed) cancel = clock.after(retryDelayMs, () => void serve(host, port));
      return null;
    }
  };

  return {
    feed,
    inspect: watched.inspect,
    factsChanged: () => teller?.heard(null),
    serve,
    addSecrets,
    setArchive: (given) => void (archive = given),
    setTokens: (...next) => {
      tokens = next;
      addSecrets(next.filter((one) => one !== null));
      server?.setTokens(...next);
    },
    setCertificate: (pair) => {
      tls = pair;
      server?.setCertificate(pair);
    },
    address: () => (server === null ? null : server.url.replace(/\?.*$/, '')),
    close: async () => {
      isClosed = true;
      cancel();
      await server?.close();
    },
  };
}

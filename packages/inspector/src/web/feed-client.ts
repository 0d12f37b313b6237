/**
 * The page's feed client. Its WebSocket resumes after every interruption, and it loads the history from before the page was opened from
 * `/recording`.
 */
import { ringSize, type RecordingLine, type ServerMessage, type ViewerMessage } from '../feed-format.ts';
import { answered, answerThrough } from './control.ts';
import { commandThrough, demoAnswered, greetDemo } from './demo.ts';
import { Store } from './model/store.ts';
import { plugin } from './plugin.ts';
import { session } from './session.ts';
import { feedUrl } from './stored.ts';

const initialBackoffMs = 250;
const maxBackoffMs = 4_000;
/** The connection counts as lost after this long without a message. The server sends a heartbeat every 2 s. */
const heartbeatTimeoutMs = 7_000;
const heartbeatCheckMs = 1_000;
/** The minimum interval between reloads of the history. */
const minReloadIntervalMs = 30_000;
/** The most events of a recording that the page retains. It keeps the newest. */
const maxRecordedEvents = 400_000;
/** How many lines are processed before yielding to the browser. */
const slice = 2_000;

let socket: WebSocket | null = null;
let backoffMs = initialBackoffMs;
/** Messages that arrived while the history was loading; `null` if it is not loading. */
let waiting: ServerMessage[] | null = null;
let historyRun: string | null = null;
/** The oldest sequence number on the server. The server compacts routine events, so its history can reach further back than the page's. */
let serverOldestSeq = 0;
let readAtMs = 0;
/** Whether the last load left the store enough room that reloading it, whenever it overflows, is rare. */
let hasRoom = true;

const sendMessage = (message: ViewerMessage): void => {
  if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  else session.say('Nothing was sent: the connection is lost.');
};
answerThrough(sendMessage);
commandThrough(sendMessage);

export function connect(): void {
  const address = feedUrl('feed');
  address.protocol = location.protocol === 'https:' ? 'wss:' : 'ws:';
  address.hash = '';
  if (session.hello !== null) {
    address.searchParams.set('run', session.hello.run);
    address.searchParams.set('since', String(session.store.seq));
  }
  const opened = new WebSocket(address);
  socket = opened;
  let missed = 0;
  let wasAccepted = false;
  let lastMessageMs = performance.now();
  const watchdog = setInterval(() => {
    if (session.connection !== 'recording' && performance.now() - lastMessageMs > heartbeatTimeoutMs) end();
  }, heartbeatCheckMs);
  opened.addEventListener('message', ({ data }: MessageEvent<string>) => {
    if (socket !== opened) return;
    backoffMs = initialBackoffMs;
    wasAccepted = true;
    lastMessageMs = performance.now();
    const message = JSON.parse(data) as ServerMessage;
    if (message.type === 'skipped') missed = message.count;
    take(message, missed);
    if (message.type === 'frame') missed = 0;
  });
  const end = (): void => {
    clearInterval(watchdog);
    if (socket !== opened) return;
    socket = null;
    // Do not wait for the `close` event: an unresponsive server may never complete the handshake.
    opened.close();
    if (session.hello?.live === false) return;
    if (session.connection !== 'refused') session.connected('lost');
    if (!wasAccepted) void isRefused().then((refused) => session.connection !== 'live' && session.connected(refused ? 'refused' : 'lost'));
    setTimeout(connect, backoffMs);
    backoffMs = Math.min(maxBackoffMs, backoffMs * 2);
  };
  opened.addEventListener('close', end);
}

/** The WebSocket API hides the status of a failed handshake, so this requests the page itself and checks for 401. */
async function isRefused(): Promise<boolean> {
  return fetch(location.pathname, { method: 'HEAD', credentials: 'same-origin', cache: 'no-store' }).then(
    ({ status }) => status === 401,
    () => false,
  );
}

function take(message: ServerMessage, missed: number): void {
  switch (message.type) {
    case 'hello':
      greetDemo(message.demo);
      session.greet(message);
      break;
    case 'definition':
      session.define(message.definition);
      break;
    case 'frame':
      waiting?.push(message);
      session.store.frame(message, missed);
      if (historyRun !== session.hello?.run && !(session.hello?.live === true && session.hello.oldestSeq >= message.seq)) {
        // Set before the first render, so that the page shows from the start that its history is incomplete.
        session.readingPast = true;
        void painted().then(loadHistory);
      } else if (waiting === null) session.readingPast = false;
      session.changed();
      break;
    case 'events':
      waiting?.push(message);
      session.add(message.events);
      break;
    case 'skipped':
      session.say(`${message.count.toLocaleString('en')} events were left out: this page could not keep up.`);
      break;
    case 'beat':
      session.hear(message.nowMs);
      serverOldestSeq = message.oldestSeq;
      // Polling would otherwise push the summarized hours out of an open page.
      if (hasRoom && session.hello?.routine !== undefined && session.isLive && !document.hidden) reloadIfShorter();
      break;
    case 'demo.speed':
    case 'demo.faults':
    case 'demo.test':
    case 'demo.done':
    case 'demo.refused':
      demoAnswered(message);
      break;
    default:
      answered(message);
  }
}

session.onPast = reloadIfShorter;

/** Reloads the history if the server has older events than the page. */
function reloadIfShorter(): void {
  const { entries } = session.store;
  const oldestSeq = entries.at(entries.first)?.seq ?? 0;
  if (
    session.connection === 'live' &&
    entries.first > 0 &&
    serverOldestSeq < oldestSeq &&
    performance.now() - readAtMs > minReloadIntervalMs
  )
    void loadHistory();
}

/**
 * Resolves after the next paint, so that the live state shows before the slow history load blocks the thread. A hidden page never paints.
 */
function painted(): Promise<void> {
  return new Promise((resolve) => {
    if (document.hidden) resolve();
    // The browser paints right after this callback, so a task that it queues runs after the paint.
    else requestAnimationFrame(() => setTimeout(resolve));
  });
}

/** Loads the server's whole history into a new store, which then replaces the session's store. */
async function loadHistory(): Promise<void> {
  const { hello } = session;
  if (hello === null || waiting !== null) return;
  historyRun = hello.run;
  waiting = [];
  session.readingPast = true;
  try {
    const response = await fetch(feedUrl('recording'), { credentials: 'same-origin' });
    if (!response.ok) throw new Error(`the server answered ${response.status}`);
    // A recording does not grow, so the store holds all of it, up to a limit for the browser's memory.
    const capacity = hello.live ? ringSize : Math.min(maxRecordedEvents, Math.max(ringSize, hello.newestSeq - hello.oldestSeq + 2));
    const store = new Store(session.store.definitions, capacity);
    await readRecording(await response.text(), store);
    // The program restarted meanwhile. The `finally` block loads the new run's history.
    if (session.hello?.run !== hello.run) return;
    for (const message of waiting) {
      if (message.type === 'events') for (const event of message.events) store.add(event);
      else if (message.type === 'frame' && message.seq > store.seq) store.frame(message, message.seq - store.seq);
    }
    hasRoom = store.entries.end < capacity * 0.75;
    const previous = session.store;
    session.begin(store);
    plugin.onHistory(previous);
    const { moment } = session.place;
    if (moment !== null && moment < (store.entries.at(store.entries.first)?.seq ?? 0))
      session.say('That moment is no longer retained. Showing the oldest one.');
  } catch (error) {
    session.say(`Cannot load the history: ${error instanceof Error ? error.message : String(error)}. New events are still recorded.`);
  } finally {
    waiting = null;
    readAtMs = performance.now();
    session.readingPast = false;
    session.changed();
    if (session.hello !== null && session.hello.run !== hello.run) void loadHistory();
  }
}

/** Loads a recording's JSON Lines into a store. */
async function readRecording(text: string, store: Store): Promise<void> {
  let taken = 0;
  let begin = 0;
  while (begin < text.length) {
    const end = text.indexOf('\n', begin);
    const line = text.slice(begin, end === -1 ? text.length : end);
    begin = end === -1 ? text.length : end + 1;
    if (line === '') continue;
    const entry = JSON.parse(line) as RecordingLine;
    if (entry.type === 'recording') continue;
    if (entry.type === 'definition') store.definitions.set(entry.definition.id, entry.definition);
    else if (entry.type === 'frame') {
      // After the first frame, a frame is needed only if events are missing before it.
      if (store.entries.end === 0) store.frame(entry, 0);
      else if (entry.seq > store.seq) store.frame(entry, entry.seq - store.seq);
    } else store.add(entry);
    taken += 1;
    if (taken % slice === 0)
      await new Promise((resolve) => {
        setTimeout(resolve);
      });
  }
}

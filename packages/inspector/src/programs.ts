/** The foreign programs that are watched: those that connect to us, and those that we connect to. */
import type { WebSocket } from 'ws';
import type { Clock } from './clock.ts';
import type { Feed } from './feed.ts';
import { feedMessage, type Program } from './feed-format.ts';
import { watchForeign, type ForeignProgram } from './foreign.ts';
import { watchNative, type NativeProgram } from './native.ts';
import type { Redactor, SecretKeys } from './plain.ts';
import { readStately, statelyNow, toStately } from './statelyai.ts';
import { connectXState4, longestForeign, readXState4 } from './xstate4.ts';

const mostPrograms = 16;
/** Bytes waiting at a viewer of another kind; it knows no skipping, so it is let go. */
const unreadBytes = 4 * 1024 * 1024;

export interface Programs {
  /** A program has connected; which protocol it speaks shows in what it says. */
  readonly accept: (socket: WebSocket, keys: SecretKeys) => void;
  /** Connects to an XState 4 program; returns what ends it. */
  watch(url: string): () => void;
  /** A viewer of `@statelyai/inspect`. */
  readonly show: (socket: WebSocket) => void;
}

export function createPrograms(feed: Feed, redactor: Redactor, clock: Clock): Programs {
  let made = 0;
  let connected = 0;

  /** One connection: the program is told of with its first message, when it is known what it is. */
  const reader = (label: string, own: Redactor): { read: (text: string) => boolean; left: (why?: string) => void } => {
    let program: ForeignProgram | null = null;
    let native: NativeProgram | null = null;
    const introduce = (kind: Program['kind'], title: unknown = label): Program => {
      made += 1;
      return { id: `p${made}`, kind, label: redactor.text(typeof title === 'string' && title !== '' ? title : label) };
    };
    const begin = (kind: 'xstate5' | 'xstate4'): ForeignProgram => (program = watchForeign(feed, own, introduce(kind)));
    return {
      read: (text) => {
        try {
          const message: unknown = JSON.parse(text);
          if (typeof message !== 'object' || message === null) return false;
          const type = String((message as { type?: unknown }).type);
          if (type === feedMessage) {
            const { title, lines } = message as { readonly title?: unknown; readonly lines?: unknown };
            native ??= watchNative(feed, own, introduce('native', title));
            native.read(Array.isArray(lines) ? lines : []);
            return true;
          }
          if (type.startsWith('@xstate.')) return readStately(message, program ?? begin('xstate5'), own);
          if (type.startsWith('service.')) return readXState4(message, program ?? begin('xstate4'), own);
          return type.startsWith('xstate.') || type.startsWith('@statelyai.');
        } catch {
          return false;
        }
      },
      left: (why) => {
        program?.left(why);
        native?.left(why);
      },
    };
  };

  return {
    accept: (socket, keys) => {
      if (connected >= mostPrograms) return socket.close(1013, 'too many programs');
      connected += 1;
      const { read, left } = reader(`program ${made + 1}`, redactor.knowing(keys));
      let why: string | undefined;
      socket.on('message', (data, isBinary) => {
        if (!isBinary && read(String(data as Buffer))) return;
        why = 'unsupported protocol: expected the native client, @statelyai/inspect or @xstate/inspect';
        socket.close(1003, 'neither @statelyai/inspect nor @xstate/inspect');
      });
      socket.on('error', (error) => {
        why =
          'code' in error && error.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH'
            ? `a message exceeded ${longestForeign / 1024 / 1024} MiB`
            : 'its connection broke';
      });
      socket.on('close', () => {
        connected -= 1;
        left(why);
      });
    },
    watch: (url) => connectXState4(url, clock, () => reader(url, redactor)),
    show: (socket) => {
      socket.on('error', () => {});
      for (const event of statelyNow(feed)) socket.send(JSON.stringify(event));
      const stop = feed.read(
        (event) => {
          if (socket.bufferedAmount > unreadBytes) return socket.close(1013, 'read too slowly');
          const told = socket.readyState === socket.OPEN ? toStately(feed, event) : null;
          if (told !== null) socket.send(JSON.stringify(told));
        },
        () => {},
      );
      socket.on('close', stop);
    },
  };
}

/**
 * The format of server messages and recording files. `PROTOCOL.md` describes it, but these types are authoritative.
 * The module has only types and constants, so that page and server can share it.
 *
 * Event names and fields follow `@statelyai/inspect` 0.7 (`@xstate.actor`, `@xstate.event`, `@xstate.snapshot`), with a sequence number
 * added and diffs instead of full snapshots. The `@inspector.…` events carry what that format cannot express.
 */
export * from './format/basics.ts';
export * from './format/machine.ts';
export * from './format/event.ts';
export * from './format/state.ts';
export * from './format/socket.ts';
export * from './format/recording.ts';

import type { WatchEvent, WatchMessage } from '../../protocol/requests.ts';

/** The most events, and roughly the most bytes, that are encoded and sent as one message. */
const PART_EVENTS = 8192;
const PART_BYTES = 4 * 1024 * 1024;

/** Returns the index at which the part that starts at `from` ends. */
function partEnd(events: readonly WatchEvent[], from: number): number {
  let to = from;
  for (let bytes = 0; to < events.length && to - from < PART_EVENTS && bytes < PART_BYTES; to++) {
    const { kv, prevKv } = events[to]!;
    bytes += kv.key.length + kv.value.length + (prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length);
  }
  return to;
}

/** Whether a message is too large for a frame, or to encode in one piece. */
export function needsParts(message: WatchMessage): boolean {
  return message.kind === 'events' && partEnd(message.events, 0) < message.events.length;
}

/**
 * Splits a message into parts. A part that ends within a revision reports the previous revision, so that the client
 * waits for the rest.
 */
export function* partsOf(message: WatchMessage): Generator<WatchMessage, void> {
  if (message.kind !== 'events') return yield message;
  const { events } = message;
  for (let from = 0; from < events.length;) {
    const to = partEnd(events, from);
    const last = events[to - 1]!.kv.modRevision;
    const next = events[to]?.kv.modRevision;
    const revision = next === undefined ? message.revision : next === last ? last - 1 : last;
    yield { kind: 'events', revision, events: events.slice(from, to) };
    from = to;
  }
}

import type { WatchEvent, WatchMessage } from '../../protocol/requests.ts';

/**
 * Splits a message that is too large for a frame in two. Returns `undefined` if it cannot be split.
 *
 * It splits between revisions if possible. Within one revision, the first part reports the previous revision, so that
 * the client waits for the rest.
 */
export function splitMessage(message: WatchMessage): readonly [WatchMessage, WatchMessage] | undefined {
  if (message.kind !== 'events' || message.events.length < 2) return undefined;
  const { events } = message;
  const at = between(events) ?? events.length >> 1;
  const last = events[at - 1]!.kv.modRevision;
  const revision = events[at]!.kv.modRevision === last ? last - 1 : last;
  return [
    { kind: 'events', revision, events: events.slice(0, at) },
    { ...message, events: events.slice(at) },
  ];
}

/** Returns the revision boundary nearest to the middle, if there is one. */
function between(events: readonly WatchEvent[]): number | undefined {
  const begins = (at: number): boolean => events[at]!.kv.modRevision !== events[at - 1]!.kv.modRevision;
  const middle = events.length >> 1;
  for (let distance = 0; distance < middle; distance++) {
    if (begins(middle - distance)) return middle - distance;
    if (middle + distance < events.length && begins(middle + distance)) return middle + distance;
  }
  return undefined;
}

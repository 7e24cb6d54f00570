import type { StoredStreamEvent } from '../../ports/stream-store.ts';

/** Parses `position partition offset time id key`. One column or value costs a driver much less than six. */
export function eventFromFields(fields: string, headers: string, body: string): StoredStreamEvent {
  let end = -1;
  const next = (): string => {
    const start = end + 1;
    end = fields.indexOf(' ', start);
    return fields.slice(start, end);
  };
  const [position, partition, offset, timeMs, id] = [+next(), +next(), +next(), +next(), next()];
  return { id, key: fields.slice(end + 1), body, headers, position, partition, offset, timeMs };
}

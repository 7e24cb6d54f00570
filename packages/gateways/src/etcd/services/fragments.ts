import { Event, type WatchResponse } from '../messages/watch.ts';
import { encode } from '../protobuf/message.ts';

/**
 * etcd's request size limit plus overhead. Responses of this size or more are split if the watcher enabled `fragment`.
 */
const FRAGMENT_BYTES: number = 2 * 1024 * 1024;

/** What an event adds to a response beyond its own bytes: a tag and a length. */
const EVENT_OVERHEAD_BYTES = 6;
const RESPONSE_OVERHEAD_BYTES = 64;

/** The number of bytes that are measured between yields. Small events count as `EVENT_WORK_BYTES`. */
const SLICE_BYTES = 1024 * 1024;
const EVENT_WORK_BYTES = 256;

function sizeOf(event: Event): number {
  return encode(Event, event).length + EVENT_OVERHEAD_BYTES;
}

/**
 * Splits a response's events into responses smaller than `maxBytes`; a single event is never split. All responses but
 * the last are marked as fragments.
 */
export function fragment(response: WatchResponse, maxBytes: number = FRAGMENT_BYTES): WatchResponse[] {
  const slices = fragmentInSlices(response, maxBytes);
  for (;;) {
    const step = slices.next();
    if (step.done === true) return step.value;
  }
}

/** Like `fragment`, but yields between slices. */
export function* fragmentInSlices(
  response: WatchResponse,
  maxBytes: number = FRAGMENT_BYTES,
): Generator<undefined, WatchResponse[]> {
  const { events } = response;
  if (events.length < 2) return [response];
  const parts: Event[][] = [];
  let part: Event[] = [];
  let bytes = RESPONSE_OVERHEAD_BYTES;
  let measured = 0;
  for (const event of events) {
    const size = sizeOf(event);
    if (part.length > 0 && bytes + size >= maxBytes) {
      parts.push(part);
      part = [];
      bytes = RESPONSE_OVERHEAD_BYTES;
    }
    part.push(event);
    bytes += size;
    measured += Math.max(size, EVENT_WORK_BYTES);
    if (measured < SLICE_BYTES) continue;
    measured = 0;
    yield undefined;
  }
  parts.push(part);
  return parts.map((some, i) => ({ ...response, events: some, fragment: i < parts.length - 1 }));
}

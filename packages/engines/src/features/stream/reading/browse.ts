/** `stream.browse()`: one page of events, in either direction. */
import { STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import { checkInteger, checkName } from '../../../runtime/validation/arguments.ts';
import { checkTime, type PointInTime } from '../../../runtime/validation/times.ts';
import { checkErrorGroup, isInErrorGroup } from '../../stats/error-groups.ts';
import { inspectedEvent, type StreamEvent } from '../events.ts';
import { checkBoolean } from '../options.ts';
import type { Log } from '../storage/log.ts';
import { eventsAt, positionBefore, positionsOfKey } from '../storage/search.ts';

const LIMIT_DEFAULT = 100;
/** A search for a group of errors that has found some events ends after reading this many pages. */
const SEARCHED_PAGES_MAX = 16;

/** Options of {@link Stream.browse}. */
export interface StreamBrowseOptions {
  /** Returns only the events of this key. */
  readonly key?: string;
  /** Returns only the dead letters whose error is in this group: an `id` from the `errors` of `stats()`. */
  readonly errorGroup?: string;
  /** The position or time at which the page starts, inclusive. Default: the first event, or with `reverse` the last. */
  readonly from?: number | PointInTime | undefined;
  /** Goes from newer to older events. Default false. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of events in the page, up to 1,000. A page also ends at about 1 MiB. Default 100. */
  readonly limit?: number | undefined;
}

/** The result of {@link Stream.browse}. */
export interface StreamPage {
  /** The events. Their bodies are not validated, and a body that cannot be decoded is an `EncodedValue`. */
  readonly events: readonly StreamEvent[];
  /** The `from` of the next page, or undefined if this is the last. */
  readonly next: number | undefined;
}

export async function browse<Tx>(log: Log<Tx>, options: StreamBrowseOptions): Promise<StreamPage> {
  const errorGroup = checkErrorGroup(options.errorGroup);
  let page = await readPage(log, options);
  if (errorGroup === undefined) return page;
  const found: StreamEvent[] = [];
  for (let pages = 1; ; pages++) {
    for (const event of page.events) {
      if (!isInErrorGroup(log.context.values, event.failure?.errorDetails, errorGroup)) continue;
      if (found.length === (options.limit ?? LIMIT_DEFAULT)) return { events: found, next: event.position };
      found.push(event);
    }
    if (page.next === undefined || (found.length > 0 && pages >= SEARCHED_PAGES_MAX))
      return { events: found, next: page.next };
    page = await readPage(log, { ...options, from: page.next, limit: STREAM_PAGE_MAX });
  }
}

async function readPage<Tx>(log: Log<Tx>, options: StreamBrowseOptions): Promise<StreamPage> {
  const { key, from } = options;
  const isReversed = checkBoolean('reverse', options.reverse ?? false);
  const limit = checkInteger('limit', options.limit ?? LIMIT_DEFAULT, 1, STREAM_PAGE_MAX);
  if (key !== undefined) checkName(key, 'key');
  if (typeof from === 'number') checkInteger('from', from, 0);
  const fromMs =
    from === undefined || typeof from === 'number' ? undefined : checkTime('from', from, 'a position, or ');

  const snapshot = await log.inspect();
  const { head } = snapshot.state;
  const { trimmed } = snapshot.header.value;
  const step = isReversed ? -1 : 1;
  let first = isReversed ? head : trimmed + 1;
  if (typeof from === 'number') first = isReversed ? Math.min(from, first) : Math.max(from, first);
  else if (fromMs !== undefined)
    first = isReversed
      ? await positionBefore(log, snapshot, fromMs + 1)
      : (await positionBefore(log, snapshot, fromMs)) + 1;

  const count = Math.min(limit + 1, STREAM_PAGE_MAX);
  const found =
    key === undefined
      ? Array.from({ length: count }, (_, index) => first + index * step)
      : await positionsOfKey(log, { key, beyond: first - step, isReversed, limit: count });
  const isKept = (position: number): boolean => position > trimmed && position <= head;
  const positions = found.filter(isKept);
  const events = await eventsAt(log, positions.slice(0, limit));
  const last = events.at(-1)?.position;
  const next = last && (positions[positions.indexOf(last) + 1] ?? (positions.length === count ? last + step : 0));
  return {
    events: events
      .filter((event) => (key ?? event.key) === event.key)
      .map((event) => inspectedEvent(log.context.values, event)),
    next: next && isKept(next) ? next : undefined,
  };
}

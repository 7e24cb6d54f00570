/** Builds the description of stream events that the coordinator's hooks `around` and `onFailed` receive. */
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import { headersOf } from '../events.ts';

export function describeEvents(
  { log: { name }, group }: { readonly log: { readonly name: string }; readonly group: string },
  events: readonly StoredStreamEvent[],
  attempt: number,
  isBatch: boolean = false,
): StoredWork {
  const items = events.map((event) => ({ id: event.id, context: headersOf(event).context }));
  // `events` is empty when `onFailed` reports a failure that concerns no event: a partition has stopped because its
  // events were deleted, or the consumer cannot join its group.
  const { id, context } = items[0] ?? { id: '', context: undefined };
  const work = { kind: 'stream', name, id, group, attempt } as const;
  return isBatch ? { ...work, context: undefined, items } : { ...work, context };
}

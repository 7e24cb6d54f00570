/** Describes events for the coordinator's options `around` and `onFailed`. */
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
  // `events` is empty if a partition has stopped because its events were deleted, or if the consumer cannot join.
  const { id, context } = items[0] ?? { id: '', context: undefined };
  const work = { kind: 'stream', name, id, group, attempt } as const;
  return isBatch ? { ...work, context: undefined, items } : { ...work, context };
}

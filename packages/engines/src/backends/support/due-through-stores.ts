/** Answers `Backend.due` with the ordinary methods of the stores, for backends in which a read is not a request. */

import type { Backend } from '../../ports/backend.ts';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { StreamStore } from '../../ports/stream-store.ts';

type Stores = Pick<Backend<never>, 'leases' | 'records' | 'outboxes' | 'actors'> & {
  readonly streams?: Pick<StreamStore, 'load'>;
};

/** Alarms beyond this are not read, and the caller asks again after this time. */
const ALARMS_AHEAD_MS = 3_600_000;

/**
 * Every read starts before this function returns.
 *
 * @param now The backend's time, in milliseconds since the Unix epoch.
 */
export function dueThroughStores(
  stores: Stores,
  queues: { due(query: DueQuery & { readonly kind: 'queue' | 'retention' }): number },
  now: number,
  queries: readonly DueQuery[],
): Promise<(DueAnswer | undefined)[]> {
  return Promise.all(
    queries.map(async (query) => {
      if (query.kind === 'records')
        return { dueInMs: Infinity, records: (await stores.records.list(query.prefix)).slice(0, query.limit) };
      const isOfQueue = query.kind === 'queue' || query.kind === 'retention';
      const dueInMs = isOfQueue ? queues.due(query) : await dueInMsOf(stores, now, query);
      return dueInMs === undefined ? undefined : { dueInMs: Math.max(0, Math.ceil(dueInMs)) };
    }),
  );
}

async function dueInMsOf(
  { streams, outboxes, leases, actors }: Stores,
  now: number,
  query: DueQuery,
): Promise<number | undefined> {
  if (query.kind === 'outbox' && outboxes !== undefined)
    return (await outboxes.list()).some(({ name, waiting }) => name === query.name && waiting > 0) ? 0 : Infinity;
  if (query.kind === 'stream' && streams !== undefined) {
    const state = await streams.load(query.name, [{ set: query.set }]);
    const versions = state.records.reduce((sum, { version }) => sum + version, 0);
    return state.head === query.head && versions === query.versions && !state.hasUnsequenced ? Infinity : 0;
  }
  if (query.kind === 'lease')
    return (await leases.held(query.name)).find(({ name }) => name === query.name)?.leftMs ?? 0;
  if (query.kind === 'alarms' && actors !== undefined) {
    const horizon = now + query.withinMs;
    const rows =
      query.shards.length === 0 ? [] : await actors.due(query.group, query.shards, horizon + ALARMS_AHEAD_MS, 1);
    return Math.min(ALARMS_AHEAD_MS, ...rows.map(({ dueAt }) => dueAt - horizon));
  }
  return undefined;
}

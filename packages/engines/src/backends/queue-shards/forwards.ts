/** Finds jobs through their forwarding records, and deletes the records of jobs that no longer exist. */
import type { NewQueueJob } from '../../ports/queue-store.ts';
import { type ShardSet, sumOf } from './shard-set.ts';
import type { Identity } from './shard-store.ts';

/**
 * The share of the ids passed to `locate` that may normally have no job. If the home shards find no job for a larger
 * share, `locate` searches all shards.
 *
 * Use `half` for ids from the application. `storedIdsOf` can turn one such id into two candidates, and only one of them
 * exists.
 */
export type Missing = 'none' | 'half';

/** Returns the index of the shard that stores each job. For an id without a job, it returns the id's home shard. */
export async function locate(shards: ShardSet, ids: readonly string[], missing: Missing): Promise<number[]> {
  const homes = ids.map((id) => shards.ofId(id));
  const found = await shards.map(ids, homes, (home, own) => shards.store.locate(home, own));
  const unknown = ids.filter((_, at) => found[at] === undefined);
  const isExpected = unknown.length <= (missing === 'half' ? ids.length / 2 : 0);
  const recovered = isExpected ? undefined : await recover(shards, unknown);
  return ids.map((id, at) => found[at] ?? recovered?.get(id) ?? homes[at]!);
}

/**
 * Searches all shards for the jobs with these ids, and returns the shard of each job that it finds. It also rewrites
 * their forwarding records, because a failover of a home shard can lose a record while the job survives on another
 * server.
 */
async function recover(shards: ShardSet, ids: readonly string[]): Promise<Map<string, number>> {
  const pages = await shards.toAll((name) => shards.store.queues.get(name, ids, 0));
  const found = new Map(pages.flatMap((jobs, shard) => jobs.map(({ id }) => [id, shard] as const)));
  const writes = [...found]
    .filter(([id, shard]) => shard !== shards.ofId(id))
    .map(([id, shard]) => ({ identity: `id ${id}` as const, shard, token: '' }));
  const homes = writes.map(({ identity }) => shards.homeOf(identity));
  // A failed repair is ignored, because the server may allow this client only to read. Another client will repair it.
  await shards.toEach(writes, homes, (home, own) => shards.store.confirm(home, own)).catch(() => {});
  return found;
}

/**
 * Checks one page of each shard's forwarding records, and deletes the records whose job is gone. Returns how many it
 * has deleted.
 */
export async function deleteUnusedForwards(shards: ShardSet, which: 'due' | 'all'): Promise<number> {
  const { store } = shards;
  const deleteIn = async (home: string, shard: number): Promise<number> => {
    const forwards = (await store.forwardsToCheck(home, which)).filter(({ isPending }) => !isPending);
    const probes = forwards.map(({ identity }) => probeOf(identity));
    const targets = forwards.map((forward) => forward.shard);
    const ids = await shards.map(probes, targets, (name, jobs) => store.probe(name, jobs));
    const unused = forwards.filter((_, at) => ids[at] === probes[at]!.id);
    const deletions = unused.map(({ identity, version }) => ({ identity, shard, token: '', replaces: version }));
    if (deletions.length > 0) await store.reserve(home, deletions);
    return deletions.length;
  };
  return sumOf(await shards.toAll(deleteIn));
}

/**
 * Returns a dummy job with this identity. `ShardStore.probe` uses it to find the existing job with that identity,
 * without changing that job.
 */
function probeOf(identity: Identity): NewQueueJob {
  const isNamed = identity.startsWith('id ');
  const value = identity.slice(identity.indexOf(' ') + 1);
  return {
    id: isNamed ? value : identity,
    isNamed,
    dedupeKey: isNamed ? undefined : value,
    replaces: false,
    data: 'null',
    options: undefined,
    priority: 0,
    delayMs: 0,
    runAtMs: undefined,
    key: undefined,
    keyConcurrentMax: 1,
  };
}

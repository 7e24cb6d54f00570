/**
 * Reads the content of stores. A fully replicated store is read from one process. A partitioned store (one with
 * `replicas`) is read from all of them.
 */

import { CoreError } from '@quorate/cluster/client';
import type { DataClient, SeenKey, SeenStore } from '@quorate/cluster/store';
import { writeError } from '../support/output.ts';
import { type DataFlags, withAll, withData } from './with-data.ts';

/** Lists the stores. The key count of a partitioned store includes every replica. */
export async function storesOf(flags: DataFlags): Promise<SeenStore[]> {
  const stores = new Map((await withData(flags, storesAt)).flatMap((each) => (each.isPart ? [] : [[each.name, each]])));
  for (const part of (await fromAllIfPartitioned(flags, storesAt)).flat().filter(({ isPart }) => isPart)) {
    const { keys, removed } = stores.get(part.name) ?? { keys: 0, removed: 0 };
    stores.set(part.name, { ...part, keys: keys + part.keys, removed: removed + part.removed });
  }
  return [...stores.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export async function keysOf(flags: DataFlags, store: string, prefix: string | undefined): Promise<string[]> {
  const lists = await inStore(flags, store, async (client) => {
    const found: string[] = [];
    for (let hasMore = true; hasMore;) {
      const page = await client.ask({ ask: 'keys', store, prefix, after: found.at(-1) });
      found.push(...page.keys);
      ({ hasMore } = page);
    }
    return found;
  });
  return [...new Set(lists.flat())].sort();
}

/** Reads one key. If several replicas have it, returns the first. */
export async function keyOf(flags: DataFlags, store: string, key: string): Promise<SeenKey> {
  const ask = (client: DataClient): Promise<SeenKey | undefined> =>
    client.ask({ ask: 'key', store, key }).catch((error: unknown) => {
      if (error instanceof CoreError && error.code === 'invalid-request') return undefined;
      throw error;
    });
  const found = (await inStore(flags, store, ask)).find((each) => each !== undefined);
  if (found === undefined) throw new CoreError('invalid-request', `store "${store}" has no key "${key}"`);
  return found;
}

const storesAt = (client: DataClient): Promise<readonly SeenStore[]> => client.ask({ ask: 'stores' });

async function inStore<T>(flags: DataFlags, store: string, work: (client: DataClient) => Promise<T>): Promise<T[]> {
  const inOne = (isWanted: (seen: SeenStore) => boolean) => async (client: DataClient) =>
    (await storesAt(client)).some((seen) => seen.name === store && isWanted(seen)) ? [await work(client)] : [];
  const whole = await withData(
    flags,
    inOne(({ isPart }) => !isPart),
  );
  const found =
    whole.length > 0
      ? whole
      : (
          await fromAllIfPartitioned(
            flags,
            inOne(({ isPart }) => isPart === true),
          )
        ).flat(1);
  if (found.length > 0) return found as T[];
  throw new CoreError('invalid-request', `there is no store "${store}"; quorate store list shows the stores`);
}

/** Runs `work` on every process if any store is partitioned. Otherwise returns an empty list. */
async function fromAllIfPartitioned<T>(flags: DataFlags, work: (client: DataClient) => Promise<T>): Promise<T[]> {
  const { partitions } = await withData(flags, (client) => client.ask({ ask: 'ring' }));
  if (partitions.length === 0) return [];
  return [...(await withAll(flags, work))].flatMap(([address, answer]) => {
    if (answer === undefined) writeError(`${address} did not respond: data stored only there is not shown\n`);
    return answer === undefined ? [] : [answer];
  });
}

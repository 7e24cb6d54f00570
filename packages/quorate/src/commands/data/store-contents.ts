/** What stores hold. Of one that all processes have the first one is asked; of one with `replicas` all are, for each has a part. */
import { CoreError } from '@quorate/cluster/client';
import type { DataClient, SeenKey, SeenStore } from '@quorate/cluster/store';
import { type DataFlags, withAll, withData } from './with-data.ts';

/** The keys of stores with `replicas` are counted with all their copies. */
export async function storesOf(flags: DataFlags): Promise<SeenStore[]> {
  const stores = new Map((await withData(flags, storesAt)).flatMap((each) => (each.isPart ? [] : [[each.name, each]])));
  for (const part of (await fromKeepers(flags, storesAt)).flat().filter(({ isPart }) => isPart)) {
    const { keys, removed } = stores.get(part.name) ?? { keys: 0, removed: 0 };
    stores.set(part.name, { ...part, keys: keys + part.keys, removed: removed + part.removed });
  }
  return [...stores.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export async function keysOf(flags: DataFlags, store: string, prefix: string | undefined): Promise<string[]> {
  const lists = await inStore(flags, store, async (client) => {
    const found: string[] = [];
    for (let hasMore = true; hasMore; ) {
      const page = await client.ask({ ask: 'keys', store, prefix, after: found.at(-1) });
      found.push(...page.keys);
      ({ hasMore } = page);
    }
    return found;
  });
  return [...new Set(lists.flat())].sort();
}

/** Of several copies the first. */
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
          await fromKeepers(
            flags,
            inOne(({ isPart }) => isPart === true),
          )
        ).flat(1);
  if (found.length > 0) return found as T[];
  throw new CoreError('invalid-request', `there is no store "${store}": quorate store list shows those that there are`);
}

/** From nobody where no store says `replicas`. */
async function fromKeepers<T>(flags: DataFlags, work: (client: DataClient) => Promise<T>): Promise<T[]> {
  const { partitions } = await withData(flags, (client) => client.ask({ ask: 'ring' }));
  if (partitions.length === 0) return [];
  return [...(await withAll(flags, work))].flatMap(([address, answer]) => {
    if (answer === undefined) process.stderr.write(`${address} does not answer: what only it keeps is missing\n`);
    return answer === undefined ? [] : [answer];
  });
}

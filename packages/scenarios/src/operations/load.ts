/** Writes a new key at a time to each store, and remembers those that were acknowledged. */
import { type Client, CoreError, connect, toText } from '@quorate/cluster/client';
import { KvError } from '@quorate/cluster/kv';
import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import type { SeededStream } from '@quorate/sim/random';
import type { RisingNumbers } from './rising-numbers.ts';

const MEAN_PAUSE_MS = 150;
const TIMEOUT_MS = 3000;

/** The numbers of the keys that must be there, by store. */
export type Acknowledged = Readonly<Record<'core' | 'kv' | 'replicated' | 'partitioned', readonly number[]>>;

/** Resolves with undefined after an operating failure. Any other error is a bug. */
export function attempt<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (!(error instanceof CoreError || error instanceof KvError)) throw error;
    return undefined;
  });
}

export async function connectTo(env: Env, endpoints: () => readonly string[]): Promise<Client> {
  for (;;) {
    const client = await attempt(connect({ env, endpoints: endpoints(), timeoutMs: TIMEOUT_MS }));
    if (client !== undefined) return client;
    await sleep(env, MEAN_PAUSE_MS);
  }
}

export class Load {
  /** The number of acknowledged writes, including those that a restore has undone. */
  writes = 0;
  readonly #random: SeededStream;
  readonly #hasPartitions: boolean;
  #acknowledged: Record<keyof Acknowledged, number[]> = { core: [], kv: [], replicated: [], partitioned: [] };
  #next = 0;
  #isEnding = false;

  constructor(random: SeededStream, hasPartitions: boolean) {
    this.#random = random;
    this.#hasPartitions = hasPartitions;
  }

  get acknowledged(): Acknowledged {
    return copyOf(this.#acknowledged);
  }

  /** Expects only the writes from before a backup. */
  rewind(to: Acknowledged): void {
    this.#acknowledged = copyOf(to);
  }

  end(): void {
    this.#isEnding = true;
  }

  /** Each transaction writes to both ends of the key space, and so to two ranges. */
  async writeThrough(env: Env, client: Client, numbers: RisingNumbers): Promise<void> {
    await Promise.all([
      this.#repeat(env, 'core', (n) => numbers.revision(() => client.put(`n/${n}`, 'x'))),
      this.#repeat(env, 'kv', (n) =>
        numbers.versionstamp(() => client.kv().atomic().set(['a', n], n).set(['z', n], n).commit()),
      ),
    ]);
  }

  async writeOn(env: Env, data: DataNode): Promise<void> {
    await Promise.all(
      this.#crdtStores(data).map(([name, store]) => this.#repeat(env, name, (n) => store.set(`${n}`, n), 3)),
    );
  }

  /** Describes what is missing from the core and the transactional store. */
  async lossesThrough(client: Client): Promise<readonly string[]> {
    // A write that is acknowledged during the reads need not be in them.
    const { acknowledged } = this;
    const keys = new Set((await client.range({ prefix: 'n/' })).kvs.map(({ key }) => toText(key)));
    const [low, high] = await client.kv().snapshot(async (snapshot) => {
      const numbers = { a: new Set<unknown>(), z: new Set<unknown>() };
      for await (const { key } of snapshot.list({ prefix: [] })) numbers[key[0] as 'a' | 'z'].add(key[1]);
      return [numbers.a, numbers.z];
    });
    const torn = [...low, ...high].filter((n) => !(low.has(n) && high.has(n)));
    return [
      ...lossesOf(acknowledged, 'core', (n) => keys.has(`n/${n}`)),
      ...lossesOf(acknowledged, 'kv', (n) => low.has(n)),
      ...(torn.length === 0 ? [] : [`the transactions ${torn.join(', ')} are applied only in part`]),
    ];
  }

  /** Describes what is missing from the CRDT stores, as one member sees them. */
  async lossesOn(data: DataNode): Promise<readonly string[]> {
    const losses: string[] = [];
    for (const [name, store] of this.#crdtStores(data)) {
      const keys = new Set(await store.keys());
      losses.push(...lossesOf(this.#acknowledged, name, (n) => keys.has(`${n}`)));
    }
    return losses;
  }

  #crdtStores(data: DataNode) {
    const options = { copies: 2, waitForDisk: true };
    const replicated = ['replicated', data.store('replicated', options)] as const;
    if (!this.#hasPartitions) return [replicated];
    return [replicated, ['partitioned', data.store('partitioned', { ...options, replicas: 3 })] as const];
  }

  /** `writers` is about how many processes write to the store. */
  async #repeat(
    env: Env,
    store: keyof Acknowledged,
    write: (n: number) => Promise<unknown>,
    writers = 1,
  ): Promise<void> {
    for (;;) {
      await sleep(env, 2 * writers * MEAN_PAUSE_MS * this.#random.float());
      if (this.#isEnding) return;
      const n = this.#next++;
      if ((await attempt(write(n).then(() => true))) === undefined) continue;
      this.#acknowledged[store].push(n);
      this.writes += 1;
    }
  }
}

function copyOf({ core, kv, replicated, partitioned }: Acknowledged): Record<keyof Acknowledged, number[]> {
  return { core: [...core], kv: [...kv], replicated: [...replicated], partitioned: [...partitioned] };
}

function lossesOf(all: Acknowledged, store: keyof Acknowledged, isKept: (n: number) => boolean): readonly string[] {
  const lost = all[store].filter((n) => !isKept(n));
  return lost.length === 0
    ? []
    : [`${store}: ${lost.length} acknowledged writes are missing, the first of them ${lost[0]}`];
}

/** The shards of one queue: which of them a job belongs to, and requests to several of them. */
import { hashKey } from '@quorate/patterns/partitioning';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import { type Identity, type ShardStore, shardName } from './shard-store.ts';

/**
 * How many hexadecimal digits at the end of a job id select its shard. Changing this number or `hashKey` would make
 * stored jobs unfindable.
 */
const ID_DIGITS = 6;

export class ShardSet {
  readonly env: EngineEnv;
  readonly store: ShardStore;
  readonly queue: string;
  readonly names: readonly string[];

  constructor(env: EngineEnv, store: ShardStore, queue: string, count: number) {
    this.env = env;
    this.store = store;
    this.queue = queue;
    this.names = Array.from({ length: count }, (_, index) => shardName({ queue, index, count }));
  }

  ofKey(key: string): number {
    return hashKey(key) % this.names.length;
  }

  ofId(id: string): number {
    return Number.parseInt(id.slice(-ID_DIGITS), 16) % this.names.length;
  }

  /**
   * Returns the home shard of an identity. That shard stores either the job with the identity, or a forwarding record
   * that names the job's shard.
   */
  homeOf(identity: Identity): number {
    const value = identity.slice(identity.indexOf(' ') + 1);
    return identity.startsWith('id ') ? this.ofId(value) : this.ofKey(value);
  }

  /** Changes the last digits of a random id, so that it selects `shard`. */
  idIn(shard: number, id: string): string {
    const number = Number.parseInt(id.slice(-ID_DIGITS), 16) - this.ofId(id) + shard;
    const digits = number < 16 ** ID_DIGITS ? number : number - this.names.length;
    return id.slice(0, -ID_DIGITS) + digits.toString(16).padStart(ID_DIGITS, '0');
  }

  /** Sends a request to every shard. */
  toAll<T>(send: (name: string, shard: number) => Promise<T>): Promise<T[]> {
    return allOf(this.names.map(send));
  }

  /**
   * Groups `items` by shard, keeping their order, and calls `send` for all groups concurrently. `shards[i]` is the
   * shard of `items[i]`.
   */
  toEach<Item, T>(
    items: readonly Item[],
    shards: readonly number[],
    send: (name: string, items: Item[], shard: number) => Promise<T>,
  ): Promise<T[]> {
    return allOf([...grouped(items, shards)].map(([shard, own]) => send(this.names[shard]!, own, shard)));
  }

  /** Like `toEach`, for requests with one result per item. Returns the results in the order of the items. */
  async map<Item, T>(
    items: readonly Item[],
    shards: readonly number[],
    send: (name: string, items: Item[]) => Promise<readonly T[]>,
  ): Promise<T[]> {
    const results: T[] = [];
    await this.toEach([...items.keys()], shards, async (name, positions) => {
      const own = positions.map((position) => items[position]!);
      for (const [at, result] of (await send(name, own)).entries()) results[positions[at]!] = result;
    });
    return results;
  }
}

export function grouped<Item>(items: readonly Item[], shards: readonly number[]): Map<number, Item[]> {
  const groups = new Map<number, Item[]>();
  for (const [at, item] of items.entries()) {
    const group = groups.get(shards[at]!);
    if (group === undefined) groups.set(shards[at]!, [item]);
    else group.push(item);
  }
  return groups;
}

/**
 * Like `Promise.all`, but rejects only after all requests have settled, so that none is still in flight during a retry.
 * If some have failed and others may have succeeded, the error's outcome is `unknown`.
 */
export async function allOf<T>(requests: readonly Promise<T>[]): Promise<T[]> {
  const outcomes = await Promise.allSettled(requests);
  const errors: unknown[] = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  if (errors.length === 0) return Promise.all(requests);
  const isUnknown = (error: unknown): boolean => error instanceof EngineError && error.outcome === 'unknown';
  const [first] = errors;
  throw first instanceof EngineError && (errors.length < requests.length || errors.some(isUnknown))
    ? asUnknown(first)
    : first;
}

export const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, each) => sum + each, 0);

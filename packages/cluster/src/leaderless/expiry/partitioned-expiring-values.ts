/** An expiring store with `replicas`. */
import { wellFormedKey } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import { PartitionedAccess } from '../api/partitioned-access.ts';
import {
  type ListOptions,
  type ReadOptions,
  type StoreOptions,
  sessionGuardOf,
  type WriteOptions,
} from '../api/store-options.ts';
import type { Follower } from '../partitions/changes/change-subscription.ts';
import type { States } from '../records/kinds.ts';
import type { ListKeys } from '../sessions/session-keys.ts';
import type { StoreHost } from '../store-host.ts';
import { valueOf } from './expiring-record.ts';
import type { ExpiringValues } from './expiring-values.ts';

export class PartitionedExpiringValues implements ExpiringValues {
  readonly #host: StoreHost;
  readonly #name: string;
  readonly #partitioned: PartitionedAccess<'cells'>;

  constructor(host: StoreHost, name: string, options: StoreOptions) {
    this.#host = host;
    this.#name = name;
    this.#partitioned = PartitionedAccess.of(host, wellFormedKey(name, 'the name of a store'), 'cells', options)!;
  }

  async get(key: string, options?: ReadOptions): Promise<Json | undefined> {
    this.#host.expectOpen();
    const state = await this.#partitioned.read(key, options, sessionGuardOf(options, this.#name, key));
    return valueOf(state, key, this.#host.wallMs());
  }

  async set(key: string, value: Json, endMs: number, options?: WriteOptions): Promise<void> {
    await this.#act('set', [key, value, endMs], options);
  }

  putOff(key: string, endMs: number, options?: WriteOptions): Promise<boolean> {
    return this.#act('putOff', [key, endMs], options);
  }

  delete(key: string, options?: WriteOptions): Promise<boolean> {
    return this.#act('delete', [key], options);
  }

  listing(options?: ListOptions): ListKeys {
    this.#host.expectOpen();
    return this.#partitioned.listing(options);
  }

  follow(follower: Follower): Disposable {
    return this.#partitioned.follow(follower);
  }

  describe(): string[] {
    return this.#partitioned.describe();
  }

  /** Operations other than `set` apply only if the key has a value, and resolve with whether it had one. */
  async #act(name: string, args: [key: string, ...Json[]], options?: WriteOptions): Promise<boolean> {
    this.#host.expectOpen();
    const [key] = args;
    const edit = { name, args, atMs: this.#host.times.ofWrite(options?.session) };
    const write = { ...options, sight: sessionGuardOf(options, this.#name, key) };
    if (name === 'set') return this.#partitioned.write(key, edit, write);
    let hasExpired = false;
    const condition = (state: States['cells']): boolean => {
      if (valueOf(state, key, this.#host.wallMs()) !== undefined) return true;
      // Delete an expired value too, because it may still be live by another process's clock.
      hasExpired = name === 'delete' && valueOf(state, key, Number.NEGATIVE_INFINITY) !== undefined;
      return hasExpired;
    };
    return (await this.#partitioned.write(key, edit, { ...write, condition })) && !hasExpired;
  }
}

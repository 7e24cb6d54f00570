/** The interface between `ExpiringStore` and its fully replicated and partitioned implementations. */
import type { Json } from '@quorate/patterns/crdt';
import type { ListOptions, ReadOptions, WriteOptions } from '../api/store-options.ts';
import type { Follower } from '../partitions/changes/change-subscription.ts';
import type { ListKeys } from '../sessions/session-keys.ts';

/** The expiry time of a value that never expires. */
export const NEVER: number = 0;

/** `endMs` is the expiry time on the wall clock. */
export interface ExpiringValues {
  get(key: string, options?: ReadOptions): Promise<Json | undefined>;
  set(key: string, value: Json, endMs: number, options?: WriteOptions): Promise<void>;
  /** Changes the expiry time. Resolves with whether the key has a value. */
  putOff(key: string, endMs: number, options?: WriteOptions): Promise<boolean>;
  /** Resolves with whether the key had a value. */
  delete(key: string, options?: WriteOptions): Promise<boolean>;
  /** Prepares one call of `keys()`. */
  listing(options?: ListOptions): ListKeys;
  follow(follower: Follower): Disposable;
  describe(): string[];
}

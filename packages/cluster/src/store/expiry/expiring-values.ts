/** Where values are that end by themselves: in all processes, or in some of them each. */
import type { Json } from '@quorate/patterns/crdt';
import type { ListOptions, ReadOptions, WriteOptions } from '../api/store-options.ts';
import type { Follower } from '../partitions/changes/change-subscription.ts';
import type { ListKeys } from '../sessions/session-keys.ts';

/** Instead of the end of a value. */
export const NEVER: number = 0;

/** Ends are instants of the wall clock. */
export interface ExpiringValues {
  get(key: string, options?: ReadOptions): Promise<Json | undefined>;
  set(key: string, value: Json, endMs: number, options?: WriteOptions): Promise<void>;
  /** Whether there is something. */
  putOff(key: string, endMs: number, options?: WriteOptions): Promise<boolean>;
  /** Whether there was something. */
  delete(key: string, options?: WriteOptions): Promise<boolean>;
  /** For one call. */
  listing(options?: ListOptions): ListKeys;
  follow(follower: Follower): Disposable;
  describe(): string[];
}

/**
 * Lists a store's keys, with the guarantees of a session if there is one.
 *
 * A session token holds hashes instead of keys. Each key that the session tracks is looked up in the listing and then
 * read with the session. If a key that had a value is missing, the listing counts only if the key is known to have been
 * deleted. Otherwise its write has not arrived yet, and the listing is repeated.
 */
import { sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import { forEachKey, runSliced, type Sliced, sortKeys } from '../api/slices.ts';
import { type ListOptions, TIMEOUT_MS } from '../api/store-options.ts';
import type { StoreHost } from '../store-host.ts';
import { SESSION_AHEAD } from './observed-state.ts';
import type { FollowedKey } from './session.ts';

const RETRY_MIN_MS = 10;

export interface KeyListing {
  readonly keys: readonly string[];
  /** Whether the absence of a tracked key from `keys` means that it was deleted. */
  isDeleted(followed: FollowedKey): boolean;
}

/** Lists all keys in any order. `missed` are the tracked keys that the previous attempt lacked. */
export type ListKeys = (
  followed: readonly FollowedKey[],
  missed: readonly FollowedKey[],
) => KeyListing | Promise<KeyListing>;

export interface KeySource {
  readonly store: string;
  readonly list: ListKeys;
  /** Reads the key with the session, and resolves with whether it has a value. */
  holds(key: string): Promise<boolean>;
}

/**
 * Returns the sorted keys that start with `prefix`. Rejects with `unavailable` if the session's writes do not arrive.
 */
export async function keysOf(
  host: StoreHost,
  source: KeySource,
  prefix: string,
  options?: ListOptions,
): Promise<string[]> {
  const followed = options?.session?.followedIn(source.store) ?? [];
  const deadline = Instant.add(host.monotonic(), options?.timeoutMs ?? TIMEOUT_MS);
  const nextTurn = (): Promise<void> => host.nextTurn();
  let missed: readonly FollowedKey[] = [];
  for (let waitMs = 0; ; waitMs = Math.max(RETRY_MIN_MS, 2 * waitMs)) {
    const listing = await tryList(source, followed, missed);
    if (listing !== undefined) {
      const { untracked, tracked } = await runSliced(select(listing.keys, prefix, followed), nextTurn);
      missed = followed.filter((each) => !tracked.has(each) && each.wasHeld && !listing.isDeleted(each));
      if (missed.length === 0) {
        const toRead = [...tracked.values()].filter((key) => key.startsWith(prefix));
        const holds = await Promise.all(toRead.map((key) => source.holds(key)));
        untracked.push(...toRead.filter((_, at) => holds[at]));
        return runSliced(sortKeys(untracked), nextTurn);
      }
    }
    const now = host.monotonic();
    if (now >= deadline)
      throw new CoreError('unavailable', `the keys of store "${source.store}" cannot be listed: ${SESSION_AHEAD}`, {
        retryable: true,
      });
    await sleep({ clock: host, timers: host.timers }, Math.min(deadline - now, waitMs));
  }
}

/** Resolves with undefined while the replicas that may have a missed key are unreachable. A session waits for them. */
async function tryList(
  source: KeySource,
  followed: readonly FollowedKey[],
  missed: readonly FollowedKey[],
): Promise<KeyListing | undefined> {
  try {
    return await source.list(followed, missed);
  } catch (error) {
    if (missed.length > 0 && error instanceof CoreError && error.code === 'unavailable') return undefined;
    throw error;
  }
}

/** Finds the keys that the session tracks, and the other keys that start with `prefix`. */
function* select(
  keys: readonly string[],
  prefix: string,
  followed: readonly FollowedKey[],
): Sliced<{ untracked: string[]; tracked: Map<FollowedKey, string> }> {
  const [untracked, tracked] = [[] as string[], new Map<FollowedKey, string>()];
  const visit = (key: string): void => {
    const match = followed.find((each) => each.is(key));
    if (match !== undefined) tracked.set(match, key);
    else if (key.startsWith(prefix)) untracked.push(key);
  };
  yield* forEachKey([keys], visit, (1 + followed.length) / 16);
  return { untracked, tracked };
}

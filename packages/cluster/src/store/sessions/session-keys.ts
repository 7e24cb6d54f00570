/**
 * Which keys there are, for a session. Its token has no keys, only hashes: so those that are listed are read for it, and of one that it has seen and that is not listed, it must be
 * sure that it was deleted since, and is not yet to come.
 */
import { Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import { type ListOptions, TIMEOUT_MS } from '../api/store-options.ts';
import type { DataHost } from '../data-host.ts';
import { SESSION_AHEAD } from './observed-state.ts';
import type { FollowedKey } from './session.ts';

const WAIT_MS = 10;

export interface KeySource {
  readonly store: string;
  /** `missed`: those of the session that the list before has lacked. */
  list(missed: readonly FollowedKey[]): string[] | Promise<string[]>;
  /** As the session is to see it. */
  holds(key: string): Promise<boolean>;
  /** Whether the last list would have it, if it were there. */
  isDeleted(followed: FollowedKey): boolean;
}

/** Undefined while those are away who may have what was missed: a session waits for them. */
async function listed(source: KeySource, missed: readonly FollowedKey[]): Promise<string[] | undefined> {
  try {
    return await source.list(missed);
  } catch (error) {
    if (missed.length > 0 && error instanceof CoreError && error.code === 'unavailable') return undefined;
    throw error;
  }
}

/** Sorted. Rejects with `CoreError`, `unavailable`, like a read of that session. */
export async function keysOf(
  host: DataHost,
  source: KeySource,
  prefix: string,
  options?: ListOptions,
): Promise<string[]> {
  const followed = options?.session?.followedIn(source.store) ?? [];
  const until = Instant.add(host.monotonic(), options?.timeoutMs ?? TIMEOUT_MS);
  let missed: readonly FollowedKey[] = [];
  for (let waitMs = 0; ; waitMs = Math.max(WAIT_MS, 2 * waitMs)) {
    const all = await listed(source, missed);
    const found = followed.map((each) => all?.find((key) => each.is(key)));
    if (all !== undefined)
      missed = followed.filter((each, at) => found[at] === undefined && each.wasHeld && !source.isDeleted(each));
    if (all !== undefined && missed.length === 0) {
      const asked = found.filter((key): key is string => key?.startsWith(prefix) === true);
      const holds = await Promise.all(asked.map((key) => source.holds(key)));
      const gone = asked.filter((_, at) => !holds[at]);
      return all.filter((key) => key.startsWith(prefix) && !gone.includes(key)).sort();
    }
    const now = host.monotonic();
    if (now >= until)
      throw new CoreError('unavailable', `the keys of store "${source.store}" cannot be listed: ${SESSION_AHEAD}`, {
        retryable: true,
      });
    await new Promise<void>((resolve) => host.timers.at(Instant.of(Math.min(until, now + waitMs)), resolve));
  }
}

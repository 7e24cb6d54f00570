/**
 * Records which process holds each slot of a data directory, and lets other processes inspect a slot without being
 * mistaken for its holder.
 */

import { basename, dirname, join } from 'node:path';
import { lockDataDirectory } from '@quorate/cluster/storage';
import { type Disk, DiskError, type Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';

/** Recorded instead of the holder's address while the holder is starting and may still lack data. */
export const STARTING = 'starting';
/** Marks a slot whose fully replicated stores have been merged into another slot. */
export const MERGED = 'merged';

/** How long a starting process waits for a slot that is being inspected before it logs a warning. */
export const INSPECT_MS = 10_000;

/** The record is padded to a fixed size, so that each write fully overwrites the previous one. */
const HOLDER_BYTES = 300;
/** A process that holds the entry lock for longer than this is assumed to be paused. */
const ENTRY_LOCK_MS = 60_000;
const POLL_MS = 100;

/** Reads a slot's holder. Undefined if only older releases have used the slot. */
export const holderOf = (disk: Disk, slot: string): Promise<string | undefined> => readNote(disk, join(slot, 'holder'));

export type Holders = ReadonlyMap<string, string | undefined>;

/** Reads the holders of those slots that exist. */
export async function holdersOf(disk: Disk, slots: readonly string[]): Promise<Holders> {
  const there = await existingSlots(disk, slots);
  return new Map(await Promise.all(there.map(async (slot) => [slot, await holderOf(disk, slot)] as const)));
}

export async function existingSlots(disk: Disk, slots: readonly string[]): Promise<string[]> {
  const names = slots.length === 0 ? [] : await disk.list(dirname(slots[0]!)).catch((): string[] => []);
  return slots.filter((slot) => names.includes(basename(slot)));
}

export async function filterAsync(slots: readonly string[], is: (slot: string) => Promise<boolean>): Promise<string[]> {
  const are = await Promise.all(slots.map(is));
  return slots.filter((_, at) => are[at]);
}

export const recordHolder = (disk: Disk, slot: string, holder: string): Promise<void> =>
  writeNote(disk, join(slot, 'holder'), holder.padEnd(HOLDER_BYTES));

/** Returns undefined on any error. Problems with a slot are reported when it is opened. */
export async function readNote(disk: Disk, path: string): Promise<string | undefined> {
  try {
    const file = await disk.open(path, 'read');
    return new TextDecoder().decode(await file.read(0, HOLDER_BYTES).finally(() => file.close())).trim();
  } catch {
    return undefined;
  }
}

export async function writeNote(disk: Disk, path: string, text: string): Promise<void> {
  const file = await disk.open(path, (await disk.exists(path)) ? 'write' : 'create');
  await file.writeDurably([new TextEncoder().encode(text)], 0).finally(() => file.close());
}

/**
 * Acquires a slot's entry lock (`door-lock`), or returns the `DiskError` if it stays locked for `waitMs`.
 *
 * The entry lock is held while trying the slot's main lock, and throughout an inspection. Without it, a starting
 * process would skip a free slot, and its partitions, just because the slot was being inspected.
 */
async function acquireEntryLock(
  env: Env,
  slot: string,
  waitMs: number,
): Promise<AsyncDisposable | DiskError | undefined> {
  if (!(await env.disk.exists(slot).catch(() => false))) return undefined;
  for (const until = env.clock.monotonic() + waitMs; ; await pollDelay(env)) {
    try {
      return await env.disk.lock(join(slot, 'door-lock'));
    } catch (error) {
      if (!(error instanceof DiskError && error.code === 'locked')) return undefined;
      if (env.clock.monotonic() >= until) return error;
    }
  }
}

/** Acquires the entry lock for a process that wants to take the slot. Gives up after a minute. */
export async function enter(env: Env, slot: string): Promise<AsyncDisposable | undefined> {
  const soon = await acquireEntryLock(env, slot, INSPECT_MS);
  if (!(soon instanceof DiskError)) return soon;
  env.log.warn('another process is reading this data slot, or is paused while doing so; waiting for up to a minute', {
    reason: soon.message,
  });
  const late = await acquireEntryLock(env, slot, ENTRY_LOCK_MS - INSPECT_MS);
  return late instanceof DiskError ? undefined : late;
}

/** Runs `look` under the slot's entry lock. Rejects with a `locked` `DiskError` if that is not free within `waitMs`. */
export async function inspectSlot<T>(env: Env, slot: string, waitMs: number, look: () => Promise<T>): Promise<T> {
  const entryLock = await acquireEntryLock(env, slot, waitMs);
  if (entryLock instanceof DiskError) throw entryLock;
  return look().finally(() => entryLock?.[Symbol.asyncDispose]().then(undefined, () => {}));
}

export const isFree = (env: Env, slot: string): Promise<boolean> =>
  inspectSlot(env, slot, INSPECT_MS, async () => {
    const lock = await lockDataDirectory(env.disk, slot).catch(() => undefined);
    await lock?.[Symbol.asyncDispose]();
    return lock !== undefined;
  }).catch(() => false);

export const pollDelay = (env: Env): Promise<void> => sleep(env, POLL_MS);

/**
 * Records which process holds each slot of a data directory, and lets other processes inspect a slot without being
 * mistaken for its holder.
 */
import { basename, dirname, join } from 'node:path';
import { lockDataDirectory } from '@quorate/cluster/storage';
import { type Disk, DiskError, type Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** Recorded instead of the holder's address while the holder is starting and may still lack data. */
export const STARTING = 'starting';
/** Marks a slot whose fully replicated stores have been merged into another slot. */
export const MERGED = 'merged';

/** How long a starting process waits for a slot that is being inspected before it logs a warning. */
export const VISIT_MS = 10_000;

/** The record is padded to a fixed size, so that each write fully overwrites the previous one. */
const HOLDER_BYTES = 300;
/** A process that holds the entry lock for longer than this is assumed to be paused. */
const DOOR_MS = 60_000;
const LOOK_MS = 100;

/** Reads a slot's holder. Undefined if only older releases have used the slot. */
export const holderOf = (disk: Disk, place: string): Promise<string | undefined> =>
  readNote(disk, join(place, 'holder'));

export type Holders = ReadonlyMap<string, string | undefined>;

/** Reads the holders of those slots that exist. */
export async function holdersOf(disk: Disk, places: readonly string[]): Promise<Holders> {
  const there = await placesThere(disk, places);
  return new Map(await Promise.all(there.map(async (place) => [place, await holderOf(disk, place)] as const)));
}

export async function placesThere(disk: Disk, places: readonly string[]): Promise<string[]> {
  const names = places.length === 0 ? [] : await disk.list(dirname(places[0]!)).catch((): string[] => []);
  return places.filter((place) => names.includes(basename(place)));
}

export async function those(places: readonly string[], is: (place: string) => Promise<boolean>): Promise<string[]> {
  const are = await Promise.all(places.map(is));
  return places.filter((_, at) => are[at]);
}

export const noteHolder = (disk: Disk, place: string, holder: string): Promise<void> =>
  writeNote(disk, join(place, 'holder'), holder.padEnd(HOLDER_BYTES));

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
async function doorOf(env: Env, place: string, waitMs: number): Promise<AsyncDisposable | DiskError | undefined> {
  if (!(await env.disk.exists(place).catch(() => false))) return undefined;
  for (const until = env.clock.monotonic() + waitMs; ; await aMoment(env)) {
    try {
      return await env.disk.lock(join(place, 'door-lock'));
    } catch (error) {
      if (!(error instanceof DiskError && error.code === 'locked')) return undefined;
      if (env.clock.monotonic() >= until) return error;
    }
  }
}

/** Acquires the entry lock for a process that wants to take the slot. Gives up after a minute. */
export async function enter(env: Env, place: string): Promise<AsyncDisposable | undefined> {
  const soon = await doorOf(env, place, VISIT_MS);
  if (!(soon instanceof DiskError)) return soon;
  env.log.warn('another process is reading this data slot, or is paused while doing so; waiting for up to a minute', {
    reason: soon.message,
  });
  const late = await doorOf(env, place, DOOR_MS - VISIT_MS);
  return late instanceof DiskError ? undefined : late;
}

/** Runs `look` under the slot's entry lock. Rejects with a `locked` `DiskError` if that is not free within `waitMs`. */
export async function visit<T>(env: Env, place: string, waitMs: number, look: () => Promise<T>): Promise<T> {
  const door = await doorOf(env, place, waitMs);
  if (door instanceof DiskError) throw door;
  return look().finally(() => door?.[Symbol.asyncDispose]().then(undefined, () => {}));
}

export const isFree = (env: Env, place: string): Promise<boolean> =>
  visit(env, place, VISIT_MS, async () => {
    const lock = await lockDataDirectory(env.disk, place).catch(() => undefined);
    await lock?.[Symbol.asyncDispose]();
    return lock !== undefined;
  }).catch(() => false);

export const aMoment = ({ clock, timers }: Env): Promise<void> =>
  new Promise((resolve) => timers.at(Instant.add(clock.monotonic(), LOOK_MS), resolve));

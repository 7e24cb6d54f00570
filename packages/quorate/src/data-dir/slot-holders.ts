/** Who has a place in a data directory, and how others look into it without being taken for him. */
import { basename, dirname, join } from 'node:path';
import { lockDataDirectory } from '@quorate/cluster/storage';
import { type Disk, DiskError, type Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** In place of the holder's address: he may still lack data himself. */
export const STARTING = 'starting';
/** All that it has of stores without `replicas` is in another place too. */
export const MERGED = 'merged';

/** So long a start waits for a visitor without a word. */
export const VISIT_MS = 10_000;

/** Always as many, so that a note takes the place of the last one. */
const HOLDER_BYTES = 300;
/** Who is inside for longer stands still. */
const DOOR_MS = 60_000;
const LOOK_MS = 100;

/** Undefined where only earlier builds have been. */
export const holderOf = (disk: Disk, place: string): Promise<string | undefined> =>
  readNote(disk, join(place, 'holder'));

export type Holders = ReadonlyMap<string, string | undefined>;

/** Of those that are there. */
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

/** What is wrong with a place is said by who opens it. */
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

/** Held while a place's lock is tried, and for as long as somebody only visits: else who starts would pass over a place that is free, with its shares. */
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

/** For who wants to stay. */
export async function enter(env: Env, place: string): Promise<AsyncDisposable | undefined> {
  const soon = await doorOf(env, place, VISIT_MS);
  if (!(soon instanceof DiskError)) return soon;
  env.log.warn('another process is reading this place, or stands still there: waiting for up to a minute', {
    reason: soon.message,
  });
  const late = await doorOf(env, place, DOOR_MS - VISIT_MS);
  return late instanceof DiskError ? undefined : late;
}

/** Rejects with `DiskError`, `locked`, when another visitor stays for longer than `waitMs`. */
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

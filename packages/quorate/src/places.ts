/**
 * Each process has a place of its own in a data directory. Deployments that overlap leave more places than there are processes, some with the data of long ago: so each says in a
 * file when it was last in use with all data, and the latest that is free is taken.
 */
import { join, resolve } from 'node:path';
import { lockDataDirectory } from '@quorate/cluster/storage';
import type { DataNode } from '@quorate/cluster/store';
import type { Disk, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** Processes on one machine that may have the same data directory. */
const PLACES = 64;
const MEET_MS = 10_000;
const LOOK_MS = 100;
const NOTE_MS = 10_000;
/** Always as many, so that a note takes the place of the last one. */
const DIGITS = 16;
const noteOf = (place: string): string => join(place, 'used');

/** In the order in which to try them. */
export async function placesIn(disk: Disk, dataDir: string): Promise<string[]> {
  const places = Array.from({ length: PLACES }, (_, at) => resolve(dataDir, String(at + 1)));
  // What is wrong with a place is said by who opens it.
  const used = await Promise.all(
    places.map(async (place) => ({ place, atMs: await lastUseOf(disk, place).catch(() => 0) })),
  );
  return used.sort((a, b) => b.atMs - a.atMs).map(({ place }) => place);
}

async function lastUseOf(disk: Disk, place: string): Promise<number> {
  const file = await disk.open(noteOf(place), 'read');
  try {
    return Number(new TextDecoder().decode(await file.read(0, DIGITS))) || 0;
  } finally {
    await file.close();
  }
}

/** Whether one of the `later` places, which others had, has become free before `node` has met anybody. Who has one may be busy, or about to end: so that is waited for. */
export async function hasMissedPlace(
  { clock, timers, disk, log }: Env,
  node: DataNode,
  later: readonly string[],
  seeds: readonly string[],
): Promise<boolean> {
  if (later.length === 0) return false;
  const until = clock.monotonic() + (seeds.some((seed) => seed !== node.address) ? MEET_MS : 0);
  while (!node.hasHeard && !node.isFilling) {
    if (await isAnyFree(disk, later)) return true;
    if (clock.monotonic() >= until) {
      log.warn(
        'another process has later data in this directory, and has not given it: should that end, start one more beside this one',
        { at: later[0]! },
      );
      break;
    }
    await new Promise<void>((resolve) => timers.at(Instant.add(clock.monotonic(), LOOK_MS), resolve));
  }
  return false;
}

async function isAnyFree(disk: Disk, places: readonly string[]): Promise<boolean> {
  for (const place of places) {
    const lock = await lockDataDirectory(disk, place).catch(() => undefined);
    if (lock === undefined) continue;
    await lock[Symbol.asyncDispose]();
    return true;
  }
  return false;
}

/** Now, from time to time, whenever it has outlived another process, and at the end. */
export async function noteUse(
  { clock, timers, disk }: Pick<Env, 'clock' | 'timers' | 'disk'>,
  place: string,
  node: Pick<DataNode, 'isArriving' | 'isFilling' | 'onAway'>,
): Promise<AsyncDisposable> {
  const write = async (atMs: number): Promise<void> => {
    const file = await disk.open(noteOf(place), (await disk.exists(noteOf(place))) ? 'write' : 'create');
    try {
      await file.writeDurably([new TextEncoder().encode(atMs.toFixed(0).padStart(DIGITS, '0'))], 0);
    } finally {
      await file.close();
    }
  };
  let written = Promise.resolve();
  let timer: Disposable;
  const note = (): void => {
    if (node.isArriving || node.isFilling) return;
    const atMs = clock.wall();
    // A disk that fails says so by its log.
    written = written.then(() => write(atMs)).catch(() => {});
  };
  const again = (): void => {
    note();
    timer = timers.at(Instant.add(clock.monotonic(), NOTE_MS), again);
  };
  const following = node.onAway(note);
  again();
  await written;
  return {
    [Symbol.asyncDispose]() {
      for (const each of [timer, following]) each[Symbol.dispose]();
      note();
      return written;
    },
  };
}

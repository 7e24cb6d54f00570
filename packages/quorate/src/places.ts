/**
 * Each process has a place of its own in a data directory. Deployments that overlap leave more places than there are processes, some with the data of long ago: so who has all
 * data goes on noting a number there that is above those of the others, and the free place with the highest is taken. No time: clocks are set back.
 */
import { dirname, join, resolve } from 'node:path';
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
  return (await usesIn(disk, resolve(dataDir))).map(({ place }) => place);
}

/** The latest first. What is wrong with a place is said by who opens it. */
async function usesIn(disk: Disk, directory: string): Promise<{ readonly place: string; readonly use: number }[]> {
  const there = new Set(await disk.list(directory).catch(() => []));
  const uses = Array.from({ length: PLACES }, async (_, at) => {
    const place = join(directory, String(at + 1));
    return { place, use: there.has(String(at + 1)) ? await lastUseOf(disk, place).catch(() => 0) : 0 };
  });
  return (await Promise.all(uses)).sort((a, b) => b.use - a.use);
}

async function lastUseOf(disk: Disk, place: string): Promise<number> {
  const file = await disk.open(noteOf(place), 'read');
  try {
    return Number(new TextDecoder().decode(await file.read(0, DIGITS))) || 0;
  } finally {
    await file.close();
  }
}

/** Whether one of the `later` places, which others had, has become free before `node` has got anybody's data. Who has one may be busy, or about to end: so that is waited for. */
export async function hasMissedPlace(
  { clock, timers, disk, log }: Env,
  node: DataNode,
  later: readonly string[],
  seeds: readonly string[],
): Promise<boolean> {
  if (later.length === 0) return false;
  let until = clock.monotonic() + (seeds.some((seed) => seed !== node.address) ? MEET_MS : 0);
  let received = 0;
  while (!node.hasHeard) {
    if (await isAnyFree(disk, later)) return true;
    const { changesReceived } = node.figures;
    if (changesReceived > received) until = clock.monotonic() + MEET_MS;
    received = changesReceived;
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

/** Now, from time to time, whenever it has outlived another process, and at its end if it is the last. */
export async function noteUse(
  { clock, timers, disk }: Pick<Env, 'clock' | 'timers' | 'disk'>,
  place: string,
  node: Pick<DataNode, 'isArriving' | 'isFilling' | 'hasHeard' | 'onAway'>,
): Promise<AsyncDisposable> {
  const write = async (): Promise<void> => {
    const [first, second] = await usesIn(disk, dirname(place));
    if (first!.place === place && first!.use > second!.use) return;
    const file = await disk.open(noteOf(place), (await disk.exists(noteOf(place))) ? 'write' : 'create');
    try {
      await file.writeDurably([new TextEncoder().encode(String(first!.use + 1).padStart(DIGITS, '0'))], 0);
    } finally {
      await file.close();
    }
  };
  let written = Promise.resolve();
  let timer: Disposable;
  const note = (): void => {
    if (node.isArriving || node.isFilling) return;
    // A disk that fails says so by its log.
    written = written.then(write).catch(() => {});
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
      if (!node.hasHeard) note();
      return written;
    },
  };
}

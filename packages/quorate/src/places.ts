/**
 * Each process has a place of its own in a data directory. Deployments that overlap leave more places than there are processes, some with the data of long ago: so who has all
 * data goes on noting a number there that is above those of the others, and the free place with the highest is taken. No time: clocks are set back.
 */
import { dirname, join, resolve } from 'node:path';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Disk, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { hasMet } from './left-places.ts';
import { aMoment, isFree, readNote, writeNote } from './place-holders.ts';

/** Processes on one machine that may have the same data directory. */
const PLACES = 64;
const MEET_MS = 10_000;
const NOTE_MS = 10_000;
/** Always as many, so that a note takes the place of the last one. */
const DIGITS = 16;
const noteOf = (place: string): string => join(place, 'used');

/** In the order in which to try them. An application that has a place there passes over those of others; one that has none is most likely mistaken, and is told so. */
export async function placesIn(disk: Disk, dataDir: string, cluster: string): Promise<string[]> {
  const places = (await usesIn(disk, resolve(dataDir))).map(({ place }) => place);
  const areOwn = await Promise.all(places.map((place) => StoreDisk.isOf({ disk }, place, cluster)));
  return areOwn.includes(true) ? places.filter((_, at) => areOwn[at] !== false) : places;
}

/** The latest first. */
async function usesIn(disk: Disk, directory: string): Promise<{ readonly place: string; readonly use: number }[]> {
  const there = new Set(await disk.list(directory).catch(() => []));
  const uses = Array.from({ length: PLACES }, async (_, at) => {
    const place = join(directory, String(at + 1));
    return { place, use: there.has(String(at + 1)) ? Number(await readNote(disk, noteOf(place))) || 0 : 0 };
  });
  return (await Promise.all(uses)).sort((a, b) => b.use - a.use);
}

/** Whether one of the `later` places, which others had, has become free before `node` has got the data of one of them. Who has one may be busy, or about to end: so that is waited for. */
export async function hasMissedPlace(
  env: Env,
  node: DataNode,
  later: readonly string[],
  seeds: readonly string[],
): Promise<boolean> {
  if (later.length === 0) return false;
  const { clock, log } = env;
  const isAny = async (is: (place: string) => Promise<boolean>): Promise<boolean> =>
    (await Promise.all(later.map(is))).includes(true);
  let until = clock.monotonic() + (seeds.some((seed) => seed !== node.address) ? MEET_MS : 0);
  let received = 0;
  while (!(await isAny((place) => hasMet(env, node, place)))) {
    if (await isAny((place) => isFree(env, place))) return true;
    const { changesReceived } = node.figures;
    if (changesReceived > received) until = clock.monotonic() + MEET_MS;
    received = changesReceived;
    if (clock.monotonic() >= until) {
      log.warn(
        'another process has later data in this directory, and has not given it: reads may miss keys until it answers or ends',
        { at: later[0]! },
      );
      break;
    }
    await aMoment(env);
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
    await writeNote(disk, noteOf(place), String(first!.use + 1).padStart(DIGITS, '0'));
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

/**
 * Each process has a place of its own in a data directory. Deployments that overlap leave more places than there are processes, some with the data of long ago: so who has all
 * data goes on noting a number there that is above those of the others, and the free place with the highest is taken. No time: clocks are set back.
 */
import { dirname, join, resolve } from 'node:path';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Disk, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { hasMet } from './abandoned-slots.ts';
import {
  aMoment,
  type Holders,
  holderOf,
  isFree,
  MERGED,
  readNote,
  STARTING,
  those,
  writeNote,
} from './slot-holders.ts';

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

interface Company {
  readonly cluster: string;
  /** Seeds were named, if only this process itself. Else nobody is waited for. */
  readonly isExpected: boolean;
}

/** Of new ones that was not known at first. */
const ownAmong = (env: Env, places: readonly string[], { cluster }: Company): Promise<string[]> =>
  those(places, async (place) => (await StoreDisk.isOf(env, place, cluster)) !== false);

/** Whether one of the later places, which were `passed` since others had them, has become free before `node` has got the data of one of them. Who has one may be busy, or about to end: so that is waited for. */
export async function hasMissedPlace(
  env: Env,
  node: DataNode,
  passed: readonly string[],
  company: Company,
): Promise<boolean> {
  const later = await ownAmong(env, passed, company);
  if (later.length === 0) return false;
  const isAny = async (is: (place: string) => Promise<boolean>): Promise<boolean> =>
    (await those(later, is)).length > 0;
  const waitsOn = patience(env, node, company);
  while (!(await isAny((place) => hasMet(env, node, place)))) {
    if (await isAny((place) => isFree(env, place))) return true;
    if (await waitsOn()) continue;
    env.log.warn(
      'another process has later data in this directory, and has not given it: reads may miss keys until it answers or ends; containers need host and seeds to meet',
      { at: later[0]! },
    );
    break;
  }
  return false;
}

/** Those who start at the same time have places that would else have been merged. This process must have noted its address: they wait for it as well. */
export async function awaitFellows(env: Env, node: DataNode, before: Holders, company: Company): Promise<void> {
  const waitsOn = patience(env, node, company);
  const isAwaited = async (place: string): Promise<boolean> =>
    ![MERGED, node.address].includes((await holderOf(env.disk, place))!) && !(await hasMet(env, node, place));
  let places = await those(await ownAmong(env, [...before.keys()], company), async (place) => {
    const holder = await holderOf(env.disk, place);
    return before.get(place) !== MERGED && (holder === STARTING || holder !== before.get(place));
  });
  do places = await those(places, isAwaited);
  while (places.length > 0 && (await waitsOn()));
  if (places.length > 0)
    env.log.warn(
      'another process that starts here has not given its data: reads may miss keys until it answers or ends',
      { at: places[0]! },
    );
}

/** Gives what waits for a moment; that is false when nothing has come for too long, or nobody can be found. */
function patience(env: Env, node: DataNode, { isExpected }: Company): () => Promise<boolean> {
  const { clock } = env;
  let until = clock.monotonic() + (isExpected ? MEET_MS : 0);
  let received = 0;
  const isUnheard = (member: string): boolean => member !== node.address && !node.hasDataOf(member);
  return async () => {
    // What comes from those who were met is no progress.
    const { changesReceived } = node.figures;
    if (changesReceived > received && node.members.some(isUnheard)) until = clock.monotonic() + MEET_MS;
    received = changesReceived;
    if (clock.monotonic() >= until) return false;
    await aMoment(env);
    return true;
  };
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

/** Data for the timeline: each node's roles over time, and the clients' latency. */
import { type Call, type NodeView, type Recording, upTo } from './recording.ts';

export interface Stretch {
  readonly fromMs: number;
  toMs: number;
  readonly look: 'leader' | 'election' | 'follower' | 'still' | 'down';
  readonly isCutOff: boolean;
}

/** Returns one interval for each change of a node's role, process state or connectivity. */
export function stretchesOf(recording: Recording, name: string, names: readonly string[]): readonly Stretch[] {
  const stretches: Stretch[] = [];
  for (const atMs of recording.changesOf(name)) {
    const view = recording.nodeAt(name, atMs, names);
    const [look, last] = [lookOf(view), stretches.at(-1)];
    if (last?.look === look && last.isCutOff === view.isCutOff) continue;
    if (last !== undefined) last.toMs = atMs;
    stretches.push({ fromMs: atMs, toMs: recording.untilMs, look, isCutOff: view.isCutOff });
  }
  return stretches;
}

function lookOf({ process, seen }: NodeView): Stretch['look'] {
  if (process === 'down') return 'down';
  if (process !== 'running') return 'still';
  if (seen?.role === 'leader') return 'leader';
  return seen === undefined || seen.role === 'follower' ? 'follower' : 'election';
}

export interface Bucket {
  answered: number;
  failed: number;
  /** The highest latency among the requests that ended in this interval. */
  waitedMs: number;
}

/** Groups requests by their end time into `count` equal intervals. */
export function bucketsOf(calls: readonly Call[], endMs: number, count: number): readonly Bucket[] {
  const buckets = Array.from({ length: count }, (): Bucket => ({ answered: 0, failed: 0, waitedMs: 0 }));
  for (const { begun, ended } of calls) {
    if (ended === undefined || ended.atMs > endMs) continue;
    const bucket = buckets[Math.min(count - 1, Math.floor((ended.atMs / endMs) * count))]!;
    if (ended.outcome === 'answered') bucket.answered += 1;
    else bucket.failed += 1;
    bucket.waitedMs = Math.max(bucket.waitedMs, ended.atMs - begun.atMs);
  }
  return buckets;
}

/** Requests faster than this are not drawn as waits. */
const WAIT_MS = 200;

/**
 * Returns the periods in which slow requests were pending, merging those that overlap. Unfinished requests last until
 * `untilMs`.
 */
export function waitsOf(calls: readonly Call[], untilMs: number): readonly (readonly [fromMs: number, toMs: number])[] {
  const waits: [number, number][] = [];
  for (const { begun, ended } of calls) {
    const toMs = ended?.atMs ?? untilMs;
    if (toMs - begun.atMs < WAIT_MS) continue;
    const last = waits.at(-1);
    if (last !== undefined && begun.atMs <= last[1]) last[1] = Math.max(last[1], toMs);
    else waits.push([begun.atMs, toMs]);
  }
  return waits;
}

/** Returns up to `count` requests that began by `atMs` and `after` later ones, in order of their start. */
export function callsAround(
  calls: readonly Call[],
  atMs: number,
  count: number,
  after: number = Math.ceil(count / 4),
): readonly Call[] {
  const begun = calls.map((call) => call.begun);
  const middle = upTo(begun, atMs);
  return calls.slice(Math.max(0, middle - count), middle + after);
}

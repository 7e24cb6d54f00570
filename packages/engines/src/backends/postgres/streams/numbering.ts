/** Turns pending rows into `place` and `key` rows. Sorting and counting in SQL would cost several times as much. */
import { type Plan, planned, type Tail } from '../../support/stream-log.ts';
import { RUN_MAX } from './tables.ts';

/** The result of `quorate_stream_unnumbered`. */
export interface Unnumbered {
  readonly tail: Tail | null;
  readonly pending:
    | readonly (readonly [seq: number, timeMs: number, partitions: number, seqs: string, hashes: string])[]
    | null;
  readonly hasMore: boolean | null;
}

export const arrayOf = (values: readonly (number | true | undefined)[]): string =>
  `{${JSON.stringify(values).slice(1, -1)}}`;
export const numbersIn = (array: string): number[] => JSON.parse(`[${array.slice(1, -1)}]`);

export interface PostgresPlan extends Plan<{ readonly seq: number; readonly hash: number }> {
  readonly pending: NonNullable<Unnumbered['pending']>;
  /** Whether it comes from a notification, which the server has to check. It then has one pending row. */
  readonly isAnnounced?: boolean;
}

/** Returns undefined if no row is pending, or the stream has no counters. */
export function planOf({ tail, pending, hasMore }: Unnumbered): PostgresPlan | undefined {
  if (tail === null || pending === null) return undefined;
  const events: { seq: number; hash: number; timeMs: number }[] = [];
  for (const [, timeMs, , seqs, hashArray] of pending) {
    const hashes = numbersIn(hashArray);
    numbersIn(seqs).forEach((seq, at) => void events.push({ seq, hash: hashes[at]!, timeMs }));
  }
  events.sort((a, b) => a.seq - b.seq);
  return { ...planned(tail, events, hasMore === true), pending };
}

/**
 * Returns the numbering in the detail of a notification, which has a line for each append that it has merged. Any user
 * of the database can notify, so the text may be anything.
 */
export function announcedIn(detail: string | undefined): PostgresPlan | undefined {
  if (detail === undefined) return undefined;
  try {
    const plan = planOf(JSON.parse(detail.slice(detail.lastIndexOf('\n') + 1)));
    return plan?.pending.length === 1 ? { ...plan, isAnnounced: true } : undefined;
  } catch {
    return undefined;
  }
}

/** The parameters of an exchange that numbers nothing. */
export const NO_NUMBERING: readonly null[] = Array(10).fill(null);

/** Returns the parameters of `quorate_stream_sequence` that follow the name. */
export function parametersOf({ seen, tail, events, places, pending, isAnnounced }: PostgresPlan): (string | null)[] {
  const placeRow = (lane: number, run: readonly number[]): object => {
    const own = lane === -1 ? 'position' : 'offset';
    const other = lane === -1 ? 'offset' : 'position';
    return {
      lane,
      last: places[run.at(-1)!]![own],
      seqs: arrayOf(run.map((at) => events[at]!.seq)),
      others: arrayOf(run.map((at) => places[at]![other])),
      times: arrayOf(run.map((at) => places[at]!.timeMs)),
    };
  };
  const lanes = [...runsOf(events.length, () => -1), ...runsOf(events.length, (at) => places[at]!.partition)];
  const keys = runsOf(events.length, (at) => events[at]!.hash);
  const positionOf = (at: number): number => places[at]!.position;
  return [
    arrayOf(seen.offsets),
    arrayOf(tail.offsets),
    String(tail.head),
    String(tail.timeMs),
    arrayOf(pending.map(([seq]) => seq)),
    JSON.stringify(lanes.map(({ group, run }) => placeRow(group, run))),
    arrayOf(keys.map(({ group }) => group)),
    arrayOf(keys.map(({ run }) => positionOf(run.at(-1)!))),
    keys.map(({ run }) => (run.length === 1 ? '' : arrayOf(run.map(positionOf)))).join(' '),
    isAnnounced ? JSON.stringify(pending[0]) : null,
  ];
}

/** Groups the indexes below `count` in their order, in runs that fit into a row. */
function runsOf(count: number, groupOf: (at: number) => number): { group: number; run: number[] }[] {
  const runs: { group: number; run: number[] }[] = [];
  const latest = new Map<number, number[]>();
  for (let at = 0; at < count; at++) {
    const group = groupOf(at);
    const run = latest.get(group);
    if (run !== undefined && run.length < RUN_MAX) run.push(at);
    else {
      const next = [at];
      latest.set(group, next);
      runs.push({ group, run: next });
    }
  }
  return runs;
}

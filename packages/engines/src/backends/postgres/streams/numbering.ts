/** Turns pending rows into `place` rows. Sorting and counting in SQL would cost several times as much. */
import { numbered, type Tail } from '../../support/stream-log.ts';
import { RUN_MAX } from './tables.ts';

/** The result of `quorate_stream_unnumbered`. */
export interface Unnumbered {
  readonly tail: Tail | null;
  readonly pending:
    | readonly (readonly [seq: number, timeMs: number, partitions: number, seqs: string, hashes: string])[]
    | null;
  readonly hasMore: boolean | null;
}

interface Run {
  readonly lane: number;
  last: number;
  readonly seqs: number[];
  readonly others: number[];
  readonly times: number[];
}

export const arrayOf = (values: readonly (number | true | undefined)[]): string =>
  `{${JSON.stringify(values).slice(1, -1)}}`;
export const numbersIn = (array: string): number[] => JSON.parse(`[${array.slice(1, -1)}]`);

/** Returns the parameters of `quorate_stream_number` that follow the name. */
export function numbering(seen: Tail, pending: NonNullable<Unnumbered['pending']>): string[] {
  const events: { seq: number; hash: number; timeMs: number }[] = [];
  for (const [, timeMs, , seqs, hashArray] of pending) {
    const hashes = numbersIn(hashArray);
    for (const [at, seq] of numbersIn(seqs).entries()) events.push({ seq, hash: hashes[at]!, timeMs });
  }
  events.sort((a, b) => a.seq - b.seq);
  const { places, tail } = numbered(seen, events, ({ timeMs }) => timeMs);
  const runs: Run[] = [];
  const latest = new Map<number, Run>();
  const add = (lane: number, number: number, seq: number, other: number, timeMs: number): void => {
    let run = latest.get(lane);
    if (run === undefined || run.seqs.length === RUN_MAX) {
      run = { lane, last: number, seqs: [], others: [], times: [] };
      latest.set(lane, run);
      runs.push(run);
    }
    run.last = number;
    run.seqs.push(seq);
    run.others.push(other);
    run.times.push(timeMs);
  };
  for (const [at, { position, partition, offset, timeMs }] of places.entries()) {
    add(-1, position, events[at]!.seq, offset, timeMs);
    add(partition, offset, events[at]!.seq, position, timeMs);
  }
  const rows = runs.map(({ lane, last, seqs, others, times }) => ({
    lane,
    last,
    seqs: arrayOf(seqs),
    others: arrayOf(others),
    times: arrayOf(times),
  }));
  return [
    arrayOf(seen.offsets),
    arrayOf(tail.offsets),
    String(tail.timeMs),
    arrayOf(pending.map(([seq]) => seq)),
    JSON.stringify(rows),
    arrayOf(events.map(({ hash }) => hash)),
  ];
}

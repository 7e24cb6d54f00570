/** The operations that are counted. `quorate.ts` and `peers.ts` implement them. */
import { BATCH, CALLERS } from '../backends/rows.ts';
import { IN_FLIGHT, STEPS } from '../backends/system.ts';

export type Backend = 'postgres' | 'redis';

export interface Row {
  readonly label: string;
  /** The operations in each pass. */
  readonly count: number;
  /** The concurrent loops of calls. Default 1. */
  readonly callers?: number;
  /** The operations in one call. Default 1. */
  readonly perCall?: number;
  /**
   * Set if a second process works. It runs beside the caller if `live`. With `backlog`, it starts after the last call,
   * and the caller is not counted.
   */
  readonly worker?: 'live' | 'backlog';
  readonly isPostgresOnly?: boolean;
}

/** One row's code for Quorate or a peer. The caller and the worker each open their own. */
export interface Workload {
  /** `index` counts the calls since the process started. */
  call(index: number): Promise<unknown>;
  /** Starts the worker, which calls `onHandled` once for each operation. Returns a function that stops it. */
  work?(onHandled: () => void): Promise<() => unknown>;
}

const backlog = { count: 10_000, perCall: BATCH, worker: 'backlog' } as const;

const rows = {
  add: { label: `Add, ${CALLERS} callers`, count: 6000, callers: CALLERS },
  'add-alone': { label: 'Add, one caller', count: 1000 },
  'add-many': { label: `Add, ${BATCH} at a time`, count: 10_000, perCall: BATCH },
  drain: { label: 'Drained job', ...backlog },
  'drain-delete': { label: 'Drained job, `keepMs: 0`', ...backlog },
  event: { label: `Event, ${CALLERS} callers and a consumer`, count: 4000, callers: CALLERS, worker: 'live' },
  append: { label: `Append, ${CALLERS} callers`, count: 4000, callers: CALLERS },
  consume: { label: 'Consumed event', ...backlog },
  run: { label: `Run of ${STEPS} steps, ${IN_FLIGHT} in flight`, count: 600, callers: IN_FLIGHT, worker: 'live' },
  'run-alone': { label: `Run of ${STEPS} steps, alone`, count: 100, worker: 'live' },
  lock: { label: 'Lock and release', count: 1000 },
  limit: { label: 'Rate limit', count: 2000 },
} satisfies Record<string, Row>;

export type RowName = keyof typeof rows;

export const ROWS: Readonly<Record<RowName, Row>> = rows;

export const PAYLOAD = 'x'.repeat(100);

export const eventOf = (index: number): { key: string; body: string } => ({ key: `k${index % 1024}`, body: PAYLOAD });

/** The items of the call with this index, in a row with `perCall`. */
export const batchOf = <Item>(call: number, itemOf: (index: number) => Item): Item[] =>
  Array.from({ length: BATCH }, (_, at) => itemOf(call * BATCH + at));

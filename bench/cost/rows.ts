/** The operations that are counted. `quorate.ts` and `peers.ts` implement them. */
import { BATCH, CALLERS } from '../backends/rows.ts';
import { IN_FLIGHT, STEPS } from '../backends/system.ts';

export const SERVERS = { postgres: 'PostgreSQL', redis: 'Redis' } as const;

export type Backend = keyof typeof SERVERS;

export type PeerName =
  | 'bee-queue'
  | 'graphile-worker'
  | 'pg-boss'
  | 'Redis Streams'
  | 'DBOS'
  | 'redlock'
  | 'pg_advisory_lock'
  | 'rate-limiter-flexible';

export interface Row {
  readonly label: string;
  /** The operations in each pass. */
  readonly count: number;
  /** The concurrent calls. Default 1. */
  readonly callers?: number;
  /** The operations in one call. Default 1. */
  readonly perCall?: number;
  /**
   * Set if a second process works:
   * - `live`: beside the caller. Only then do the sizes of batches depend on timing.
   * - `after`: once the last call has returned.
   * - `backlog`: like `after`, but the caller is not counted.
   */
  readonly worker?: 'live' | 'after' | 'backlog';
  /** The peer on each backend that has one. */
  readonly peers?: Partial<Record<Backend, PeerName>>;
  /** Set if a call returns only after the worker has handled it, so that the worker need not report it. */
  readonly isAwaited?: boolean;
  readonly isPostgresOnly?: boolean;
}

/** One row's code for Quorate or a peer. The caller and the worker each open their own. */
export interface Workload {
  /** `index` counts the calls since the process started. */
  call(index: number): Promise<unknown>;
  /** Starts the worker, and returns a function that stops it. It calls `onHandled` once for each operation. */
  work?(onHandled: () => void): Promise<() => unknown>;
  /** Reads the result of a call, after the worker has stopped. */
  collect?(index: number): Promise<unknown>;
  close?(): Promise<unknown>;
}

const backlog = { count: 5000, perCall: BATCH, worker: 'backlog' } as const;
const awaited = { worker: 'live', isAwaited: true } as const;
const queues = { postgres: 'graphile-worker', redis: 'bee-queue' } as const;
const streams = { redis: 'Redis Streams' } as const;
const run = `Run of ${STEPS} steps`;

const rows = {
  add: { label: `Add, ${CALLERS} callers`, count: 2000, callers: CALLERS, peers: queues },
  'add-alone': { label: 'Add, one caller', count: 500, peers: queues },
  'add-many': { label: `Add, ${BATCH} at a time`, count: 5000, perCall: BATCH, peers: queues },
  drain: { label: 'Drained job', ...backlog, peers: { postgres: 'pg-boss' } },
  'drain-delete': { label: 'Drained job, `keepMs: 0`', ...backlog, peers: queues },
  append: { label: `Append, ${CALLERS} callers`, count: 2000, callers: CALLERS, peers: streams },
  consume: { label: 'Consumed event', ...backlog },
  event: { label: 'Append and consume, live', count: 2000, callers: CALLERS, worker: 'live', peers: streams },
  run: { label: `${run}, ${IN_FLIGHT} in flight, live`, count: 400, callers: IN_FLIGHT, ...awaited },
  'run-batch': { label: `${run}, ${CALLERS} started together`, count: 400, callers: CALLERS, worker: 'after' },
  'run-alone': { label: `${run}, alone, live`, count: 50, ...awaited, peers: { postgres: 'DBOS' } },
  request: { label: 'Request to a run, live', count: 100, ...awaited },
  trigger: { label: 'Job from a trigger', ...backlog },
  cron: { label: 'Cron job, `runNow()`', count: 50 },
  schedule: { label: 'Stored schedule, `put()`', count: 200 },
  'outbox-send': { label: 'Outbox, send', count: 300, isPostgresOnly: true, peers: { postgres: 'graphile-worker' } },
  'outbox-relay': {
    label: 'Outbox, delivery',
    ...backlog,
    isPostgresOnly: true,
    peers: { postgres: 'graphile-worker' },
  },
  saga: { label: 'Saga of three steps', count: 100 },
  once: { label: '`once()`, new key', count: 300 },
  limit: {
    label: 'Rate limit',
    count: 1000,
    peers: { postgres: 'rate-limiter-flexible', redis: 'rate-limiter-flexible' },
  },
  lock: { label: 'Lock and release', count: 500, peers: { postgres: 'pg_advisory_lock', redis: 'redlock' } },
  semaphore: { label: 'Semaphore', count: 300 },
  'read-lock': { label: 'Read lock', count: 300 },
  actor: { label: `Actor call, ${CALLERS} callers, live`, count: 1000, callers: CALLERS, ...awaited },
  kv: { label: 'Key-value transaction', count: 300, isPostgresOnly: true },
  'cache-hit': { label: 'Cache hit', count: 2000 },
  'cache-miss': { label: 'Cache miss', count: 200 },
  settings: { label: 'Settings, `set()`', count: 200 },
  ids: { label: 'Unique ID', count: 5000 },
  register: { label: 'Service registration and removal', count: 200 },
} satisfies Record<string, Row>;

export type RowName = keyof typeof rows;

export const ROWS: Readonly<Record<RowName, Row>> = rows;

/** What is measured. Without `peer` and `checkout`, it is Quorate in this checkout. */
export interface Subject {
  readonly row: RowName;
  readonly backend: Backend;
  readonly peer?: PeerName | undefined;
  readonly checkout?: string | undefined;
  /** Creates this many promises more in each call, to test the budgets. */
  readonly extraPromises?: number;
}

export const PAYLOAD = 'x'.repeat(100);

export const eventOf = (index: number): { key: string; body: string } => ({ key: `k${index % 1024}`, body: PAYLOAD });

/** The items of the call with this index, in a row with `perCall`. */
export const batchOf = <Item>(call: number, itemOf: (index: number) => Item): Item[] =>
  Array.from({ length: BATCH }, (_, at) => itemOf(call * BATCH + at));

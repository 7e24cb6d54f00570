import {
  type KvCallOptions,
  type KvCheck,
  type KvCommitResult,
  KvError,
  type KvScan,
  type KvSpan,
  type KvStore,
  type KvStoredEntry,
  type KvStoreSnapshot,
  type KvWrite,
} from '@quorate/cluster/kv';
import type { Transactions } from '../../../ports/transactions.ts';
import { type EngineEnv, sleepUnlessAborted, withTimeout } from '../../../runtime/async/time.ts';
import { snapshotExpired, toKvError } from '../../support/kv-errors.ts';
import type { PostgresClient, Query } from '../client.ts';
import type { QueryWithin } from '../driver/in-transaction.ts';
import { hexOf } from '../driver/rows.ts';
import type { Tables } from '../schema.ts';
import { BatchQueue } from './batch-queue.ts';
import { applyBatch, type CommitRequest } from './commit-batch.ts';
import { runScans, type StoreState, stateOf, type View } from './scans.ts';
import { countStatement, pinStatement, sweepStatement } from './statements.ts';
import { RETENTION_MS } from './tables.ts';

/** Longer than the server lets a paused writer hold the lock. */
const TIMEOUT_MS = 15_000;
/** Counting takes time in proportion to the number of keys. */
const COUNT_TIMEOUT_MS = 120_000;
const POLL_MS = 200;
const SWEEP_INTERVAL_MS = 1000;
const PIN_INTERVAL_MS = RETENTION_MS / 6;
const READ_ONLY_MS = 60_000;
const READS_IN_FLIGHT = 3;
/** The sizes of batches. */
const BATCH = { entries: 2000, commits: 1000, bytes: 4_194_304, bytesPerItem: 500 };

type Pages = readonly (readonly KvStoredEntry[])[];

interface ReadRequest extends View {
  readonly scans: readonly KvScan[];
}

interface Observed<T> {
  readonly state: StoreState;
  readonly result: T;
}

type Read<T> = (view: View) => Promise<Observed<T>>;

export interface PostgresKvOptions {
  readonly env: EngineEnv;
  readonly query: Query;
  readonly within: QueryWithin;
  readonly transactions: Transactions<PostgresClient>;
  readonly tables: Tables;
}

/** A strictly serializable store on PostgreSQL. It holds no connection while the application's code runs. */
export class PostgresKvStore implements KvStore {
  readonly #options: PostgresKvOptions;
  readonly #reads = new BatchQueue<ReadRequest, Observed<Pages>>({
    concurrentMax: READS_IN_FLIGHT,
    outcomeInFlight: 'not-applied',
    weight: ({ scans }) => scans.reduce((sum, { limit }) => sum + limit, 0) / BATCH.entries,
    run: (requests) => this.#readBatch(requests),
  });
  readonly #commits = new BatchQueue<CommitRequest, KvCommitResult>({
    concurrentMax: 1,
    outcomeInFlight: 'unknown',
    weight: (request) => Math.max(1 / BATCH.commits, sizeOf(request) / BATCH.bytes),
    run: (requests) => this.#commitBatch(requests),
  });
  #nextSweep = 0;
  /** Until then, reads do not try to delete expired keys. */
  #readOnlyUntil = Number.NEGATIVE_INFINITY;

  constructor(options: PostgresKvOptions) {
    this.#options = options;
  }

  async read(scans: readonly KvScan[], options?: KvCallOptions): Promise<Pages> {
    return (await this.#atLatest((view) => this.#reads.add({ scans, ...view }, options?.signal))).result;
  }

  commit(write: KvWrite, options?: KvCallOptions): Promise<KvCommitResult> {
    return this.#commits.add({ write }, options?.signal);
  }

  snapshot(): KvStoreSnapshot {
    const { clock } = this.#options.env;
    /** The first read chooses the version. It is undefined again if that read fails. */
    let version: Promise<string | undefined> | undefined;
    let cutoff: string | undefined;
    let pinnedAt = clock.monotonic();
    const inSnapshot = async <T>(read: Read<T>): Promise<T> => {
      while (version !== undefined) {
        const at = await version;
        if (at === undefined) continue;
        if (clock.monotonic() - pinnedAt > PIN_INTERVAL_MS) {
          pinnedAt = clock.monotonic();
          await this.#pin(at);
        }
        const { state, result } = await read({ at, cutoff });
        if (BigInt(at) < state.horizon) throw snapshotExpired();
        return result;
      }
      const first = this.#atLatest(read);
      version = first.then(
        (observed) => {
          cutoff = observed.cutoff;
          return observed.state.latest;
        },
        () => (version = undefined),
      );
      return (await first).result;
    };
    return {
      read: (scans, options) => inSnapshot((view) => this.#reads.add({ scans, ...view }, options?.signal)),
      count: (span) => inSnapshot((view) => this.#count(span, view)),
      commit: async (spans, write, options) => {
        const at = await version;
        return this.#commits.add({ write, read: at === undefined ? undefined : { at, spans } }, options?.signal);
      },
      close() {},
    };
  }

  /** Polls. All watches of a process wake together, so that their reads share a statement. */
  waitForChange(_known: readonly KvCheck[], options?: KvCallOptions): Promise<void> {
    const { env } = this.#options;
    return sleepUnlessAborted(env, POLL_MS - (env.clock.monotonic() % POLL_MS), options?.signal);
  }

  /**
   * Writers delete expired keys. If none has done so lately, an empty commit does. A reader that cannot commit, such as
   * a read-only role or a standby, hides those keys instead.
   */
  async #atLatest<T>(read: Read<T>): Promise<Observed<T> & Pick<View, 'cutoff'>> {
    const { clock } = this.#options.env;
    for (;;) {
      const observed = await read({ at: undefined });
      if (!observed.state.isOverdue) return observed;
      if (clock.monotonic() < this.#readOnlyUntil) {
        const cutoff = observed.state.now;
        return { ...(await read({ at: undefined, cutoff })), cutoff };
      }
      await this.commit({ checks: [], mutations: [] }).catch(() => {
        this.#readOnlyUntil = clock.monotonic() + READ_ONLY_MS;
      });
    }
  }

  async #readBatch(requests: readonly ReadRequest[]): Promise<(Observed<Pages> | KvError)[]> {
    const { env, query, tables } = this.#options;
    const all = requests.flatMap(({ scans, at, cutoff }) => scans.map((scan) => ({ scan, at, cutoff })));
    try {
      const { state, pages } = await withTimeout(env, TIMEOUT_MS, 'key-value read', () => runScans(query, tables, all));
      return requests.map(({ scans }) => ({ state, result: pages.splice(0, scans.length) }));
    } catch (error) {
      return requests.map(() => toKvError(error, false));
    }
  }

  async #count({ start, end }: KvSpan, { at, cutoff }: View): Promise<Observed<number>> {
    const { env, query, tables } = this.#options;
    try {
      const count = () => query(countStatement(tables), [hexOf(start), hexOf(end), at ?? null, cutoff ?? null]);
      const [row] = await withTimeout(env, COUNT_TIMEOUT_MS, 'key-value count', count);
      return { state: stateOf(row!), result: Number(row!['total']) };
    } catch (error) {
      throw toKvError(error, false);
    }
  }

  async #pin(at: string): Promise<void> {
    const { env, query, tables } = this.#options;
    // A read-only role cannot pin. Its snapshot then lasts as long as history is kept, which every read checks.
    await withTimeout(env, TIMEOUT_MS, 'key-value pin', () => query(pinStatement(tables), [at])).catch(() => {});
  }

  async #commitBatch(requests: readonly CommitRequest[]): Promise<(KvCommitResult | KvError)[]> {
    const { env, within, transactions, tables } = this.#options;
    let phase: 'writing' | 'committing' | 'abandoned' = 'writing';
    const write = async (tx: PostgresClient): Promise<(KvCommitResult | KvError)[]> => {
      const results = await applyBatch(within(tx), tables, requests);
      await this.#sweepIfDue(within(tx));
      // The callers have been told that nothing was applied, so this must roll back.
      if (phase === 'abandoned') throw new KvError('timed-out', 'the commit was abandoned');
      phase = 'committing';
      return results;
    };
    try {
      return await withTimeout(env, TIMEOUT_MS, 'key-value commit', () => transactions.run(write));
    } catch (error) {
      const mayHaveCommitted = phase !== 'writing';
      phase = 'abandoned';
      return requests.map(() => toKvError(error, mayHaveCommitted));
    }
  }

  async #sweepIfDue(query: Query): Promise<void> {
    const { env, tables } = this.#options;
    if (env.clock.monotonic() < this.#nextSweep) return;
    const [row] = await query(sweepStatement(tables));
    if (row!['more'] !== true) this.#nextSweep = env.clock.monotonic() + SWEEP_INTERVAL_MS;
  }
}

function sizeOf({ write: { checks, mutations }, read }: CommitRequest): number {
  const items = checks.length + mutations.length + (read?.spans.length ?? 0);
  return mutations.reduce(
    (sum, each) => sum + ('value' in each ? each.value.data.length : 0),
    items * BATCH.bytesPerItem,
  );
}

import { LruMap } from '@quorate/patterns/resilience';
import { resumeSaga, type SagaRecord, settleSaga } from '@quorate/patterns/transactions';
import type { RecordStore } from '../../ports/backend.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { sleep, sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTooLarge } from '../../runtime/errors/classify.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { checkAbove, checkJson, checkKnown, checkName, type Names } from '../../runtime/validation/arguments.ts';
import { Election } from '../lock/election.ts';
import { Lock, type LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { whileAwaited } from '../lock/scopes.ts';
import { type Begun, type Claim, decode, readJournal } from './journal.ts';
import { SagaPlaces } from './places.ts';
import { checkSteps, planOf, type Step } from './steps.ts';
import { Suspects } from './suspects.ts';
import type { KeptEnd, SagaKeys, SagaParts, SagaResult } from './worker.ts';

const RUN: Names<SagaRunOptions> = { signal: true };
const RECOVER: Names<RecoverOptions> = { signal: true, pollMs: true };

/** Options of `shared.sagas()`. */
export interface SagaOptions<Tx = never, I = unknown, R = unknown> {
  /** The version of the steps. Change it whenever you change them. Default 1. */
  readonly version?: number;
  /** The steps of earlier versions, by version number, for sagas that started with them and have not finished. */
  readonly before?: Readonly<Record<number, readonly Step<Tx, I, R>[]>>;
  /** How long the sagas of a crashed process wait before another can resume them, in milliseconds. Default 10,000. */
  readonly ttlMs?: number;
  /**
   * Minimum time to keep the result of a saga, in milliseconds, on backends that support expiry. After its deletion the
   * id counts as new. Default 30 days.
   */
  readonly keepMs?: number;
}

/** Options of {@link Sagas.run}. */
export interface SagaRunOptions {
  /** Stops waiting for the result. The saga continues. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link Sagas.recover}. */
export interface RecoverOptions {
  /** Stops the recovery loop. */
  readonly signal?: AbortSignal | undefined;
  /** Interval between checks for the sagas of crashed instances, in milliseconds. Default 5,000. */
  readonly pollMs?: number;
}

/** In milliseconds. */
const MONTH = 30 * 24 * 3_600_000;

/** A saga that needs manual intervention. */
export interface StuckSaga {
  /** The id passed to `run()`. */
  readonly id: string;
  /** The name of the step that failed. */
  readonly step: string;
  /** `forward` if the step failed, and `back` if its compensation did. */
  readonly direction: 'forward' | 'back';
  /** The error of the last attempt. */
  readonly why: string;
}

/** The step and direction at which a saga is expected to be stuck. */
type StuckAt = Partial<Pick<StuckSaga, 'step' | 'direction'>>;

/**
 * The outcome of a stuck step, as an operator has established it. For {@link Sagas.retry}.
 *
 * With `step` or `direction`, it applies only if the saga is stuck there. While that step is being retried, `applied`
 * takes effect if it gets stuck again, and `not-applied` is ignored.
 */
export type StepVerdict<R> = StuckAt &
  ({ readonly kind: 'applied'; readonly result: R } | { readonly kind: 'not-applied'; readonly why: string });

/** Who waits for a saga that runs elsewhere looks at it so often. */
const LOOK_MIN_MS = 50;
const LOOK_MAX_MS = 1000;
/** Then who waits is told that the engine is away. The saga goes on when it is back. */
const FAILURES_MAX = 8;
const UNCONFIRMED_MAX = 1000;

/**
 * A saga definition. Its runs are durable: they resume on any instance after a crash, and are compensated in reverse
 * order when a step is refused. Create it with `shared.sagas()`.
 */
export class Sagas<Tx = never, I = unknown, R = unknown> {
  /** The name of the definition. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #records: RecordStore;
  readonly #parts: SagaParts<Tx, I, R>;
  readonly #lockOptions: LockOptions;
  readonly #places: SagaPlaces<Tx, I, R>;
  /**
   * One instance looks for what was left, of those that have the same steps: another may not be able to go on with it.
   */
  readonly #election: string;
  /** Of all versions. */
  readonly #stepNames: ReadonlySet<string>;
  /** What has been asked for here, so that nobody else in this process begins it too. */
  readonly #going = new Map<string, Promise<SagaResult<R> | undefined>>();
  /** Verdicts whose call has failed, with where the saga was stuck: said again, they are about the same step. */
  readonly #unconfirmed = new LruMap<StuckAt>(UNCONFIRMED_MAX);

  /** @internal */
  constructor(
    context: Context<Tx>,
    name: string,
    steps: readonly Step<Tx, I, R>[],
    { version = 1, before = {}, ttlMs, keepMs = MONTH }: SagaOptions<Tx, I, R>,
  ) {
    this.name = checkName(name);
    if (name.includes('/')) throw invalid(`name must not contain "/": ${name}`);
    checkAbove('version', version, 0);
    checkAbove('keepMs', keepMs, 0);
    this.#context = context;
    this.#records = withTimeouts(context.env, context.backend.records);
    this.#lockOptions = ttlMs === undefined ? {} : { ttlMs };
    const versions = new Map(Object.entries(before).map(([key, each]) => [Number(key), each]));
    versions.set(version, steps);
    // What is wrong with them is said now.
    for (const [key, each] of versions) {
      checkAbove('a version number in before', key, 0);
      checkSteps(each);
      versions.set(key, [...each]);
      planOf<Tx, I, R>(each, () => ({}) as never, { engine: '', name });
    }
    this.#stepNames = new Set([...versions.values()].flat().map((step) => step.name));
    const at = (what: string) => (id: string) => `saga/${name}/${what}/${id}`;
    const keys: SagaKeys = { open: at('open')(''), ended: at('ended'), stuck: at('stuck'), log: at('log') };
    const edition = { version, steps: steps.map((step) => step.name) };
    this.#parts = {
      name,
      context,
      keys,
      edition,
      keepMs,
      pace: context.limiters.background('saga'),
      suspects: new Suspects(),
      stepsOf: (number) => versions.get(number),
    };
    this.#places = new SagaPlaces(this.#parts, this.#lockOptions);
    const editions = [...versions].sort(([a], [b]) => a - b).map(([key, each]) => [key, each.map((step) => step.name)]);
    this.#election = `saga/${name}/v${fingerprintOf([editions]).slice(0, 8)}`;
  }

  /**
   * Starts the saga `id` unless it exists, and returns its result, which is the same for all callers. If this process
   * crashes, an instance that calls `recover()` resumes it.
   *
   * `signal` and `close()` stop the wait, not the saga. After `close()`, this rejects with `closed` and `outcome:
   * 'unknown'`.
   */
  async run(id: string, input: I, options: SagaRunOptions = {}): Promise<SagaResult<R>> {
    checkKnown('sagas.run', options, RUN);
    const { signal } = options;
    this.#checkId(id);
    // As it is now: the caller may go on changing it.
    const kept = input === undefined ? input : (JSON.parse(checkJson('input', input)) as I);
    const { closing, closed } = this.#context.shutdown;
    const isTooLate = closing.aborted;
    let mayHaveBegun = false;
    const end = async (): Promise<SagaResult<R> | undefined> => {
      const asking = this.#parts.pace.run(() => this.#endOf(id));
      const found = await orAborted(isTooLate ? asking : orAborted(asking, closed), signal);
      mayHaveBegun = !isTooLate;
      return found ?? orAborted(this.#go(id, kept), signal);
    };
    try {
      return await whileAwaited(() => this.#lookFor(end, signal));
    } catch (error) {
      const isCallers = error === signal?.reason && Object(error).code !== 'closed';
      throw mayHaveBegun && !isCallers ? mayGoOn(id, error, JSON.stringify(kept)?.length) : error;
    }
  }

  async #lookFor(
    look: () => Promise<SagaResult<R> | undefined>,
    signal: AbortSignal | undefined,
  ): Promise<SagaResult<R>> {
    let failures = 0;
    for (let lookMs = LOOK_MIN_MS; ; lookMs = Math.min(2 * lookMs, LOOK_MAX_MS)) {
      signal?.throwIfAborted();
      try {
        const end = await look();
        if (end !== undefined) return end;
        failures = 0;
      } catch (error) {
        failures += 1;
        if (!(error instanceof EngineError && error.retryable) || failures === FAILURES_MAX) throw error;
      }
      const { env, shutdown } = this.#context;
      shutdown.closing.throwIfAborted();
      await sleep(env, lookMs, signal, shutdown.closed);
    }
  }

  /**
   * Keeps resuming the sagas of crashed instances. Call it in every instance. Resolves when `signal` aborts or the
   * coordinator is closed, and rejects only on permanent errors.
   */
  async recover(options: RecoverOptions = {}): Promise<void> {
    checkKnown('sagas.recover', options, RECOVER);
    const { signal, pollMs = 5000 } = options;
    checkAbove('pollMs', pollMs, 0);
    const { env } = this.#context;
    this.#places.adoptHere();
    const serve = async (term: LockHandle<Tx>): Promise<void> => {
      while (!term.signal.aborted) {
        try {
          await this.#places.adoptAll();
        } catch (error) {
          if (!(error instanceof EngineError && error.retryable)) throw error;
        }
        await sleepUnlessAborted(env, pollMs, term.signal);
      }
    };
    try {
      await new Election(new Lock(this.#context, this.#election, this.#lockOptions), env).run(serve, { signal });
    } catch (error) {
      const isClosed = error instanceof EngineError && error.code === 'closed';
      if (!isClosed && signal?.aborted !== true) throw error;
    }
  }

  /** Lists the sagas that can neither proceed nor be compensated, by default after about an hour of failed attempts. */
  async stuck(): Promise<readonly StuckSaga[]> {
    const records = this.#records;
    const prefix = this.#parts.keys.stuck('');
    return readEach(await records.list(prefix), async ({ key }) => {
      const id = key.slice(prefix.length);
      const at = await this.#stuckAt(id);
      return at && { id, ...at };
    });
  }

  /**
   * Resumes a stuck saga and returns its result. The failed step is tried again, unless `verdict` states its outcome.
   * If this rejects with `lease-lost`, call it again.
   */
  async retry(id: string, verdict?: StepVerdict<R>): Promise<SagaResult<R>> {
    this.#checkId(id);
    if (verdict !== undefined) checkVerdict(verdict);
    const { keys } = this.#parts;
    const said = verdict && fingerprintOf([id, verdict]);
    let deferred: StepVerdict<R> | undefined;
    const ended = await this.#places.working(async (worker) => {
      const log = keys.log(id);
      const { journal } = worker;
      const records = await journal.read(log);
      const [begun] = records;
      if (begun?.kind !== 'begun') {
        const end = await this.#endOf(id);
        if (end !== undefined) return end;
        throw invalid(`there is no saga ${id}`);
      }
      const plan = worker.planFor(id, begun as Begun<I>);
      checkStuckAt(verdict ?? {}, this.#stepNames, begun as Begun<I>);
      // As it is now: a verdict is not about a step at which it gets stuck later.
      const read = async (): Promise<typeof records> => records;
      const resume = (claim: Claim): Promise<boolean> => {
        const append = (_log: string, position: number, record: SagaRecord<I, R>): Promise<boolean> =>
          journal.append(log, position, { ...record, ...claim });
        const world = { log: { read, append }, pause: async (): Promise<void> => {} };
        return verdict === undefined ? resumeSaga(world, log) : settleSaga(plan, world, log, verdict);
      };
      const latest = records.findLast((record) => record.kind === 'stuck');
      const meant = (said && this.#unconfirmed.get(said)) || verdict;
      const isMeant = latest !== undefined && isAt(latest, meant);
      if (isMeant && said !== undefined) this.#unconfirmed.set(said, latest);
      try {
        // Of one that is not stuck somebody takes care already.
        const isMine = isMeant && latest === records.at(-1) && (await worker.adoptOne(id, resume));
        const end = isMine ? await this.#endAt(worker, id) : undefined;
        if (end !== undefined) return end;
        if (isMeant && !isMine && verdict?.kind === 'applied')
          deferred = { ...verdict, step: latest.step, direction: latest.direction };
        for (;;) {
          // `run` may join a call of this process that is just ending as stuck, though another has let it go on.
          const last = (await journal.read(log)).at(-1);
          const found = await this.run(id, begun.input);
          if (found.kind !== 'stuck' || last?.kind === 'stuck') return found;
          await sleepUnlessAborted(this.#context.env, LOOK_MIN_MS, undefined);
          this.#context.shutdown.closing.throwIfAborted();
        }
      } catch (error) {
        throw mayGoOn(id, error);
      }
    });
    const isDue = deferred !== undefined && ended.kind === 'stuck' && isAt(ended, deferred);
    const end = isDue ? await this.retry(id, deferred) : ended;
    if (said !== undefined) this.#unconfirmed.delete(said);
    return end;
  }

  #checkId(id: string): void {
    checkName(id, 'id');
    checkName(`${this.name}/${id}`, 'the saga name and id together');
  }

  async #endOf(id: string): Promise<SagaResult<R> | undefined> {
    const { keys } = this.#parts;
    const records = this.#records;
    const stored = await records.get(keys.ended(id));
    if (stored === undefined) {
      const at = (await records.get(keys.stuck(id))) && (await this.#stuckAt(id));
      return at && { kind: 'stuck', ...at };
    }
    const end = decode<KeptEnd<R>>(stored.value);
    if (end.kind !== 'completed') return end;
    const results = end.results ?? (await this.#resultsOf(id));
    return { ...end, results: new Map(results.map(([step, result]) => [step, result as R])) };
  }

  /**
   * By its journal. The note of it may be old: who let it go on has died, or a write that was given up has arrived
   * after all.
   */
  async #stuckAt(id: string): Promise<Omit<StuckSaga, 'id'> | undefined> {
    const last = (await this.#journalOf(id)).at(-1);
    return last?.kind === 'stuck' ? { step: last.step, direction: last.direction, why: last.why } : undefined;
  }

  #journalOf(id: string): Promise<readonly SagaRecord<I, R>[]> {
    const logs = withTimeouts(this.#context.env, this.#context.backend.logs);
    return readJournal((from, limit) => logs.read(this.#parts.keys.log(id), from, limit));
  }

  async #resultsOf(id: string): Promise<readonly (readonly [string, R])[]> {
    return (await this.#journalOf(id)).flatMap((each) =>
      each.kind === 'done' && each.direction === 'forward' ? [[each.step, each.result] as const] : [],
    );
  }

  #go(id: string, input: I): Promise<SagaResult<R> | undefined> {
    const going = this.#going.get(id) ?? this.#begin(id, input).finally(() => this.#going.delete(id));
    this.#going.set(id, going);
    return going;
  }

  /** A step may not heed its signal. */
  #endAt(
    worker: { go(id: string): Promise<SagaResult<R> | undefined> },
    id: string,
  ): Promise<SagaResult<R> | undefined> {
    return orAborted(worker.go(id), this.#context.shutdown.closed);
  }

  async #begin(id: string, input: I): Promise<SagaResult<R> | undefined> {
    try {
      return await this.#places.working(async (worker) => {
        const { closed } = this.#context.shutdown;
        // It waits for one of that id that runs here.
        const isNew = await orAborted(worker.begin(id, input), closed);
        return isNew ? this.#endAt(worker, id) : undefined;
      });
    } catch (error) {
      // Somebody else goes on with it.
      if (error instanceof EngineError && error.code === 'lease-lost') return undefined;
      throw error;
    }
  }
}

/**
 * `not-applied` speaks of the last thing that was asked of the engine. Who believed it of the saga would order a second
 * time.
 */
function mayGoOn(id: string, error: unknown, inputBytes: number = 0): unknown {
  if (!(error instanceof EngineError) || error.outcome !== 'not-applied') return error;
  const { code, reason, message, retryable } = error;
  const isHopeless = isTooLarge(error, inputBytes);
  const advice = `saga ${id} may still continue${isHopeless ? ' if it has started' : '; call run() again with the same id'}`;
  return new EngineError(code, `${message}: ${advice}`, { reason, retryable, outcome: 'unknown', cause: error });
}

const isAt = ({ step, direction }: StuckAt, meant: StuckAt | undefined): boolean =>
  (meant?.step ?? step) === step && (meant?.direction ?? direction) === direction;

/** A verdict about where no saga can be would never count, and nobody would know. */
function checkStuckAt({ step, direction }: StuckAt, names: ReadonlySet<string>, { steps }: Begun<unknown>): void {
  if (typeof step === 'string' && !names.has(step))
    throw invalid(`step must be one of ${steps.join(', ')}, not ${shown(step)}`);
  if (direction && direction !== 'forward' && direction !== 'back')
    throw invalid(`direction must be 'forward' or 'back', not ${shown(direction)}`);
}

/** What is no verdict must not count as one: a payment that never was would be taken for done. */
function checkVerdict(verdict: StepVerdict<unknown>): void {
  if (typeof verdict !== 'object' || verdict === null)
    throw invalid(`verdict must be { kind: 'applied', result } or { kind: 'not-applied', why }, not ${shown(verdict)}`);
  const { kind, ...sleepUnlessAborted } = verdict;
  if (kind !== 'applied' && kind !== 'not-applied')
    throw invalid(`verdict.kind must be 'applied' or 'not-applied', not ${shown(kind)}`);
  const { result, why } = sleepUnlessAborted as { readonly result?: unknown; readonly why?: unknown };
  if (kind === 'not-applied' && typeof why !== 'string') throw invalid(`why must be a string, not ${shown(why)}`);
  if (result !== undefined) checkJson('result', result);
}

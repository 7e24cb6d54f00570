import { LruMap } from '@quorate/patterns/resilience';
import { resumeSaga, type SagaRecord, settleSaga } from '@quorate/patterns/transactions';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { backoff } from '../../runtime/async/retry.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { type Definition, replacementOf } from '../../runtime/declarations.ts';
import { checkDurable } from '../../runtime/durability.ts';
import { isTooLarge, isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { comparesContent, type WhenUsedOptions } from '../../runtime/identity.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { outsideAll, whileAwaited } from '../../runtime/process/lock-scopes.ts';
import { checkAbove } from '../../runtime/validation/arguments.ts';
import { digestOfValue } from '../../runtime/values/compare.ts';
import { deserialise, serialise } from '../../runtime/values/format.ts';
import { RECORD_MAX_BYTES } from '../../runtime/values/size.ts';
import { recoverByDefault } from './default-recovery.ts';
import { type BegunEntry, type Claim, describeJournals, type SagaStart } from './journal.ts';
import { planFor } from './plan.ts';
import { SagaRecovery } from './recovery.ts';
import { checkInput, findResult, OtherInputError, type SagaResult, stuckIn } from './results.ts';
import { checkSagaId, SagaDefinition, type SagaOptions } from './saga-definition.ts';
import { SagaSlots } from './slots.ts';
import type { Step } from './steps.ts';
import { checkStuckAt, checkVerdict, isStuckAt, type StepVerdict, type StuckAt, type StuckSaga } from './verdict.ts';
import type { SagaWorker } from './worker.ts';

export type { SagaOptions } from './saga-definition.ts';
export type { StepVerdict, StuckSaga } from './verdict.ts';

/** Options of {@link Sagas.run}. */
export interface SagaRunOptions extends WhenUsedOptions {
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

/** How often a caller polls for the result of a saga that runs elsewhere. */
const POLLING = { baseMs: 50, capMs: 1000, jitter: { kind: 'none' } } as const;
/** After this many consecutive failures, the caller gets the error. The saga continues when the backend is back. */
const FAILURES_MAX = 8;
const UNCONFIRMED_MAX = 1000;

/**
 * The result of one try at resuming a saga. `deferred` is a verdict to apply if the saga is stuck at its step again.
 */
interface Resumed<R> {
  readonly result: SagaResult<R>;
  readonly deferred?: StepVerdict<R> | undefined;
}

/**
 * A saga definition. Its runs are durable: they resume on any instance after a crash, and are compensated in reverse
 * order when a step is refused. Create it with `shared.sagas()`.
 */
export class Sagas<Tx = never, I = unknown, R = unknown> {
  /** The name of the definition. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #definition: SagaDefinition<Tx, I, R>;
  readonly #slots: SagaSlots<Tx, I, R>;
  readonly #declared: Definition<Sagas<Tx, I, R>>;
  /** Concurrent calls of `run` with one id and input share their attempt to start it. */
  readonly #starts = new Map<
    string,
    { readonly digest: string; readonly result: Promise<SagaResult<R> | undefined> }
  >();
  /** Where the saga was stuck for each verdict whose call has failed. A repeated call concerns the same step. */
  readonly #unconfirmed = new LruMap<StuckAt>(UNCONFIRMED_MAX);
  #recoversByDefault = true;

  /** @internal */
  constructor(context: Context<Tx>, name: string, steps: readonly Step<Tx, I, R>[], options: SagaOptions<Tx, I, R>) {
    this.#definition = new SagaDefinition(context, name, steps, options);
    this.name = name;
    this.#context = context;
    context.backend.declareUse?.('work');
    this.#slots = new SagaSlots(this.#definition);
    this.#declared = context.declarations.define(
      {
        subject: `version ${this.#definition.current.version} of saga ${name}`,
        identity: steps.flatMap((step) => [step.name, step.run, step.compensate]),
        advice: 'a saga could resume with the wrong steps, so define it once, or use another name or version',
      },
      this,
    );
    this.#definition.replacement = () => {
      const latest = replacementOf(this.#declared);
      return latest === undefined ? undefined : latest.#definition;
    };
    const isWanted = (): boolean => this.#recoversByDefault && this.#declared.successor === undefined;
    if (this.#declared.value === this && options.autoRecover !== false)
      void outsideAll(() => recoverByDefault(this.#definition, this.#slots, isWanted));
  }

  /**
   * Starts the saga `id` unless it exists, and returns its result, which is the same for all callers. If this process
   * crashes, another instance resumes it. Steps and callers receive `input` and the results as stored copies.
   *
   * Rejects with `mismatch` if the saga was started with another input, unless `whenUsed` is `ignore`.
   *
   * `signal` and `close()` stop the wait, not the saga. After `close()`, this rejects with `closed` and `outcome:
   * 'unknown'`.
   */
  async run(id: string, input: I, options: SagaRunOptions = {}): Promise<SagaResult<R>> {
    const replacement = replacementOf(this.#declared);
    if (replacement !== undefined) return replacement.run(id, input, options);
    const { signal } = options;
    checkSagaId(this.name, id);
    // Take a copy now, because the caller may modify its object later.
    const json = input === undefined ? undefined : serialise('input', input, { maxBytes: RECORD_MAX_BYTES });
    const copy = (json === undefined ? undefined : deserialise(json)) as I;
    const digest = digestOfValue([copy]);
    const start = { input: copy, inputDigest: digest, context: this.#context.hooks.capture() };
    const expected = comparesContent(options) ? digest : undefined;
    const { closing, closed } = this.#context.shutdown;
    const wasClosing = closing.aborted;
    let mayHaveStarted = false;
    const findOrStart = async (): Promise<SagaResult<R> | undefined> => {
      const checking = checkDurable(this.#context);
      if (checking !== undefined) await orAborted(checking, signal);
      const finding = this.#definition.limiter.run(() => findResult(this.#definition, id, expected));
      const found = await orAborted(wasClosing ? finding : orAborted(finding, closed), signal);
      mayHaveStarted = !wasClosing;
      const result = found ?? (await orAborted(this.#start(id, start), signal));
      if (result === undefined && expected !== undefined)
        await orAborted(
          this.#definition.limiter.run(() => checkInput(this.#definition, id, expected)),
          signal,
        );
      return result;
    };
    try {
      return await whileAwaited(() => this.#poll(findOrStart, signal));
    } catch (error) {
      const isCancellation = error === signal?.reason && Object(error).code !== 'closed';
      throw mayHaveStarted && !isCancellation ? withUnknownOutcome(id, error, json?.length) : error;
    }
  }

  /**
   * Resumes the sagas of crashed instances and those that an operator has retried, sooner than the default check every
   * 15 seconds, which it ends. It keeps the process alive, and deletes old results that the backend does not expire.
   * Resolves when `signal` aborts or the coordinator is closed, and rejects only on permanent errors.
   */
  async recover(options: RecoverOptions = {}): Promise<void> {
    const { signal, pollMs = 5000 } = options;
    checkAbove('pollMs', pollMs, 0);
    this.#declared.value.#recoversByDefault = false;
    this.#slots.captureAsyncContext();
    try {
      await new SagaRecovery(this.#definition, this.#slots, pollMs).run(signal);
    } catch (error) {
      const isClosed = error instanceof EngineError && error.code === 'closed';
      if (!isClosed && signal?.aborted !== true) throw error;
    }
  }

  /** Lists the sagas that can neither proceed nor be compensated, by default after about an hour of failed attempts. */
  async stuck(): Promise<readonly StuckSaga[]> {
    const prefix = this.#definition.keys.stuck('');
    const records = withTimeouts(this.#context.env, this.#context.backend.records);
    return describeJournals(
      this.#context as Context<unknown>,
      (await records.list(prefix)).map(({ key }) => key.slice(prefix.length)),
      (id) => this.#definition.keys.log(id),
      (id, entries) => {
        const stuck = stuckIn(entries);
        if (stuck === undefined) return undefined;
        const { step, direction, why, errorDetails } = stuck;
        return { id, step, direction, why, ...(errorDetails && { errorDetails }) };
      },
    );
  }

  /**
   * Resumes a stuck saga and returns its result. The failed step is tried again, unless `verdict` states its outcome.
   * If this rejects with `lease-lost`, call it again.
   */
  async retry(id: string, verdict?: StepVerdict<R>): Promise<SagaResult<R>> {
    checkSagaId(this.name, id);
    if (verdict !== undefined) checkVerdict(verdict);
    const fingerprint = verdict && digestOfValue([id, verdict]);
    const { result, deferred } = await this.#slots.withWorker((worker) =>
      this.#resume(worker, id, verdict, fingerprint),
    );
    const isStuckAgain = deferred !== undefined && result.kind === 'stuck' && isStuckAt(result, deferred);
    const end = isStuckAgain ? await this.retry(id, deferred) : result;
    if (fingerprint !== undefined) this.#unconfirmed.delete(fingerprint);
    return end;
  }

  async #resume(
    worker: SagaWorker<Tx, I, R>,
    id: string,
    verdict: StepVerdict<R> | undefined,
    fingerprint: string | undefined,
  ): Promise<Resumed<R>> {
    const definition = this.#definition;
    const { journal } = worker;
    const log = definition.keys.log(id);
    const entries = await journal.read(log);
    const begun = entries[0] as BegunEntry<I> | undefined;
    if (begun?.kind !== 'begun') {
      const result = await findResult(definition, id);
      if (result !== undefined) return { result };
      throw new EngineError('invalid-argument', `there is no saga ${id}`, { reason: 'not-found' });
    }
    const plan = planFor(definition, id, begun, worker.lease);
    checkStuckAt(verdict ?? {}, (name) => definition.hasStep(name), begun.steps);
    const appendResumed = (claim: Claim): Promise<boolean> => {
      const append = (_log: string, position: number, entry: SagaRecord<I, R>): Promise<boolean> =>
        journal.append(log, position, { ...entry, ...claim });
      // The kernel sees the journal as it was read above, so that a verdict cannot apply to a later step.
      const kernelContext = { log: { read: async () => entries, append }, pause: async (): Promise<void> => {} };
      return verdict === undefined ? resumeSaga(kernelContext, log) : settleSaga(plan, kernelContext, log, verdict);
    };
    const stuck = entries.findLast((entry) => entry.kind === 'stuck');
    const applies =
      stuck !== undefined && isStuckAt(stuck, (fingerprint && this.#unconfirmed.get(fingerprint)) || verdict);
    if (applies && fingerprint !== undefined) this.#unconfirmed.set(fingerprint, stuck);
    try {
      // A saga that is not stuck now already has a runner.
      const isOurs = applies && stuck === entries.at(-1) && (await worker.reopen(id, appendResumed));
      const result =
        (isOurs ? await this.#runIn(worker, id) : undefined) ?? (await this.#await(worker, id, begun.input));
      const isDeferred = applies && !isOurs && verdict?.kind === 'applied';
      return {
        result,
        deferred: isDeferred ? { ...verdict, step: stuck.step, direction: stuck.direction } : undefined,
      };
    } catch (error) {
      throw withUnknownOutcome(id, error);
    }
  }

  /** Waits for the result of a saga that another runner has resumed. */
  async #await({ journal }: SagaWorker<Tx, I, R>, id: string, input: I): Promise<SagaResult<R>> {
    for (;;) {
      // `run` may join a call of this process that is about to return `stuck`, although the saga has been resumed
      // since.
      const last = (await journal.read(this.#definition.keys.log(id))).at(-1);
      const result = await this.run(id, input);
      if (result.kind !== 'stuck' || last?.kind === 'stuck') return result;
      await sleep(this.#context.env, POLLING.baseMs);
      this.#context.shutdown.closing.throwIfAborted();
    }
  }

  async #poll(find: () => Promise<SagaResult<R> | undefined>, signal: AbortSignal | undefined): Promise<SagaResult<R>> {
    const { env, shutdown } = this.#context;
    for (let [polls, failures] = [1, 0]; ; polls++) {
      signal?.throwIfAborted();
      try {
        const result = await find();
        if (result !== undefined) return result;
        failures = 0;
      } catch (error) {
        if (!isTransient(error) || ++failures === FAILURES_MAX) throw error;
      }
      shutdown.closing.throwIfAborted();
      await sleep(env, backoff(env, POLLING)(polls), signal, shutdown.closed);
    }
  }

  /** Starts and runs a saga. Returns undefined if it exists already, or another process has taken it over. */
  async #start(id: string, start: SagaStart<I>): Promise<SagaResult<R> | undefined> {
    const digest = start.inputDigest;
    const earlier = this.#starts.get(id);
    if (earlier !== undefined) return earlier.digest === digest ? earlier.result : undefined;
    const createAndRun = async (worker: SagaWorker<Tx, I, R>): Promise<SagaResult<R> | undefined> => {
      // `create` waits for a saga with this id that is running in the slot.
      const created = await orAborted(worker.create(id, start), this.#context.shutdown.closed);
      return created && this.#runIn(worker, id, created);
    };
    const result = this.#slots
      .withWorker(createAndRun)
      .catch((error: unknown) =>
        error instanceof EngineError && error.code === 'lease-lost' ? undefined : Promise.reject(error),
      )
      .finally(() => this.#starts.delete(id));
    this.#starts.set(id, { digest, result });
    return result;
  }

  /** The caller stops waiting when `close()` has finished, because a step may ignore its signal. */
  #runIn(worker: SagaWorker<Tx, I, R>, id: string, created?: BegunEntry<I>): Promise<SagaResult<R> | undefined> {
    return orAborted(worker.run(id, created), this.#context.shutdown.closed);
  }
}

/** `not-applied` describes only the last request. A caller who believed it of the saga would place its order twice. */
function withUnknownOutcome(id: string, error: unknown, inputBytes: number = 0): unknown {
  if (!(error instanceof EngineError) || error.outcome !== 'not-applied' || error instanceof OtherInputError)
    return error;
  const { code, reason, message, retryable } = error;
  const isRetryUseless = isTooLarge(error, inputBytes);
  const advice = `saga ${id} may still continue${isRetryUseless ? ' if it has started' : '; call run() again with the same id'}`;
  return new EngineError(code, `${message}: ${advice}`, { reason, retryable, outcome: 'unknown', cause: error });
}

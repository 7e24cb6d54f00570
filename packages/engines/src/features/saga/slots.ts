/**
 * Sagas run in numbered slots, each with one lease, so that an instance needs one lease however many sagas it runs.
 * This file manages the slot of this process, and takes over the slots that other processes have left.
 */
import { OwnContext } from '@quorate/patterns/base';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import { Lock } from '../lock/lock.ts';
import { type SagaDefinition, UnknownStepsError } from './saga-definition.ts';
import { numberAndId } from './saga-keys.ts';
import { SagaWorker } from './worker.ts';

const SLOTS_MAX = 10_000;
/** These are tried in order, so that a restarted instance of a small deployment finds the sagas that it left. */
const ORDERED_SLOTS = 8;
const RESCAN_MS = 5000;
/** An unused slot is released after this time. */
const IDLE_MS = 1000;

/** Tries slots until `tryAcquire` returns one. After the first few, they are drawn from a range that keeps doubling. */
export async function acquireFreeSlot<T>(
  env: EngineEnv,
  name: string,
  tryAcquire: (slot: number) => Promise<T | undefined>,
): Promise<T> {
  const random = env.random.stream('engine places');
  for (let tries = 0; tries < SLOTS_MAX; tries++) {
    const range = Math.min(SLOTS_MAX - ORDERED_SLOTS, ORDERED_SLOTS * 2 ** (tries - ORDERED_SLOTS));
    const acquired = await tryAcquire(tries < ORDERED_SLOTS ? tries : ORDERED_SLOTS + random.below(range));
    if (acquired !== undefined) return acquired;
  }
  throw new EngineError('unavailable', `the maximum of ${SLOTS_MAX} instances is already running sagas ${name}`);
}

export class SagaSlots<Tx, I, R> {
  readonly #definition: SagaDefinition<Tx, I, R>;
  #ownWorker: Promise<SagaWorker<Tx, I, R>> | undefined;
  /** The number of calls that are using this process's slot. */
  #users = 0;
  #isWaitingToRelease = false;
  /** The sagas that this program cannot run, usually because it lacks their steps. */
  readonly #unsupported = new Set<string>();
  /** Their slots. Another instance can reach such a saga only through its slot, so this one does not occupy it. */
  readonly #avoided = new Set<number>();
  readonly #rescanning = new Set<SagaWorker<Tx, I, R>>();
  /** Inherited sagas must not run in the async context of the request that happens to acquire their slot. */
  #asyncContext = outsideAll(() => new OwnContext());

  constructor(definition: SagaDefinition<Tx, I, R>) {
    this.#definition = definition;
  }

  /** Runs `work` in this process's slot, which is acquired if necessary. */
  async withWorker<T>(work: (worker: SagaWorker<Tx, I, R>) => Promise<T>): Promise<T> {
    this.#users += 1;
    try {
      const worker = await this.#getOwnWorker();
      return await worker.track(work(worker)).catch((error: unknown) => {
        void this.#rescan(worker);
        throw error;
      });
    } finally {
      this.#removeUser();
    }
  }

  /** Makes inherited sagas run in the caller's async context from now on. */
  captureAsyncContext(): void {
    this.#asyncContext = outsideAll(() => new OwnContext());
  }

  /** Resumes the unfinished sagas of all slots that no process holds. Returns whether any saga is unfinished. */
  async takeOverAbandoned(): Promise<boolean> {
    const { keys, context } = this.#definition;
    if (context.shutdown.phase !== 'open') return true;
    const slots = new Set<number>();
    const open = await withTimeouts(context.env, context.backend.records).list(keys.openPrefix);
    for (const { key } of open) {
      const [slot, id] = numberAndId(key.slice(keys.openPrefix.length));
      if (!this.#unsupported.has(id)) slots.add(slot);
    }
    for (const slot of slots) {
      const worker = await this.#tryAcquire(slot);
      if (worker !== undefined) void this.#resumeAll(worker).then(() => worker.release());
    }
    return open.length > 0;
  }

  readonly #removeUser = (): void => {
    this.#users -= 1;
    if (this.#users === 0 && !this.#isWaitingToRelease) void this.#releaseWhenIdle();
  };

  /** The renewals of an unused slot's lease would keep the process from exiting. */
  async #releaseWhenIdle(): Promise<void> {
    const { env, shutdown } = this.#definition.context;
    this.#isWaitingToRelease = true;
    do await sleepUnlessAborted(env, IDLE_MS, shutdown.closing);
    while (this.#users > 0 && !shutdown.closing.aborted);
    this.#isWaitingToRelease = false;
    const worker = this.#ownWorker;
    this.#ownWorker = undefined;
    await worker?.then((own) => own.release()).catch(() => {});
  }

  async #getOwnWorker(): Promise<SagaWorker<Tx, I, R>> {
    for (;;) {
      this.#ownWorker ??= this.#acquireOwnWorker();
      const acquiring = this.#ownWorker;
      try {
        const worker = await acquiring;
        if (!worker.isStopping && !this.#avoided.has(worker.number)) return worker;
        if (this.#ownWorker !== acquiring) continue;
        this.#ownWorker = undefined;
        if (!worker.isStopping) void worker.retire();
      } catch (error) {
        if (this.#ownWorker === acquiring) this.#ownWorker = undefined;
        throw error;
      }
    }
  }

  async #acquireOwnWorker(): Promise<SagaWorker<Tx, I, R>> {
    const { context, name } = this.#definition;
    const tryAcquire = async (slot: number) => (this.#avoided.has(slot) ? undefined : this.#tryAcquire(slot));
    const worker = await acquireFreeSlot(context.env, name, tryAcquire);
    // The previous holder may have left unfinished sagas.
    this.#users += 1;
    void worker.track(this.#resumeAll(worker)).then(this.#removeUser);
    return worker;
  }

  async #tryAcquire(slot: number): Promise<SagaWorker<Tx, I, R> | undefined> {
    const { context, keys, lockOptions } = this.#definition;
    const lease = await new Lock(context, keys.lease(slot), lockOptions).tryAcquire();
    if (lease === undefined) return undefined;
    const worker = new SagaWorker(this.#definition, slot, lease);
    // The coordinator may have been closed since the lease was granted.
    if (lease.signal.aborted) void worker.release();
    else lease.signal.addEventListener('abort', () => void worker.release(), { once: true });
    return worker;
  }

  /** Never rejects. */
  #resumeAll(worker: SagaWorker<Tx, I, R>): Promise<void> {
    const onError = (id: string, error: unknown): void => {
      this.#onResumeError(worker.number, id, error);
      if (!this.#unsupported.has(id)) void this.#rescan(worker);
    };
    return this.#asyncContext.run(() => worker.resumeAll(onError)).catch(() => void this.#rescan(worker));
  }

  /** A failure may have left a saga without a runner. No other process can reach it while this one holds its slot. */
  async #rescan(worker: SagaWorker<Tx, I, R>): Promise<void> {
    if (this.#rescanning.has(worker)) return;
    this.#rescanning.add(worker);
    await sleepUnlessAborted(this.#definition.context.env, RESCAN_MS, worker.lease.signal);
    this.#rescanning.delete(worker);
    if (!worker.isStopping) await this.#resumeAll(worker);
  }

  #onResumeError(slot: number, id: string, error: unknown): void {
    const { reporter } = this.#definition;
    // After these errors, a later scan finds the saga again.
    if (isTransient(error) || (error instanceof EngineError && ['lease-lost', 'closed'].includes(error.code))) return;
    if (error instanceof UnknownStepsError) reporter.unknownSteps(error);
    else reporter.cannotContinue(id, error);
    // This includes a missing privilege, which the slot's next holder may have.
    this.#avoided.add(slot);
    if (!(error instanceof EngineError) || error.code === 'mismatch') this.#unsupported.add(id);
  }
}

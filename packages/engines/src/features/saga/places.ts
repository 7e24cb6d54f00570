/** The numbered places under which sagas run: that of this process, and those that others have left. */
import { OwnContext, reasonOf } from '@quorate/patterns/base';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { Lock, type LockOptions } from '../lock/lock.ts';
import { outsideAll } from '../lock/scopes.ts';
import { StrangeEdition } from './steps.ts';
import { type SagaParts, SagaWorker } from './worker.ts';

const NUMBERS_MAX = 10_000;
/** Tried in order: so an instance that starts anew beside few others finds what it has left. */
const FIRST_NUMBERS = 8;
const LOOK_AGAIN_MS = 5000;
/** A place for which there is no work is given back after that. */
const IDLE_MS = 1000;

export class SagaPlaces<Tx, I, R> {
  readonly #parts: SagaParts<Tx, I, R>;
  readonly #lockOptions: LockOptions;
  #worker: Promise<SagaWorker<Tx, I, R>> | undefined;
  /** How many need the place of this process. */
  #uses = 0;
  #isIdle = false;
  /** Begun with steps that this program does not have. */
  readonly #strange = new Set<string>();
  /** Where they stand. An instance that has their steps gets at them only through that place, so this one does not stay there. */
  readonly #avoided = new Set<number>();
  /** Editions, and other reasons: each may stop any number of sagas. */
  readonly #warned = new Set<string>();
  readonly #lookingAgain = new Set<SagaWorker<Tx, I, R>>();
  /** What others have left must not run as part of the request that happens to take their place. */
  #context = outsideAll(() => new OwnContext());

  constructor(parts: SagaParts<Tx, I, R>, lockOptions: LockOptions) {
    this.#parts = parts;
    this.#lockOptions = lockOptions;
  }

  /** At the place of this process, which is taken if there is none. */
  async working<T>(work: (worker: SagaWorker<Tx, I, R>) => Promise<T>): Promise<T> {
    this.#uses += 1;
    try {
      const worker = await this.#ownWorker();
      return await worker.needed(work(worker)).catch((error: unknown) => {
        void this.#lookAgain(worker);
        throw error;
      });
    } finally {
      this.#used();
    }
  }

  /** What is taken over from now on runs in the caller's asynchronous context. */
  adoptHere(): void {
    this.#context = outsideAll(() => new OwnContext());
  }

  /** Goes on with what is open at places that nobody has. */
  async adoptAll(): Promise<void> {
    const { keys, context } = this.#parts;
    const numbers = new Set<number>();
    for (const { key } of await withTimeouts(context.env, context.backend.records).list(keys.open)) {
      const [number = '', ...id] = key.slice(keys.open.length).split('/');
      if (!this.#strange.has(id.join('/'))) numbers.add(Number(number));
    }
    for (const number of numbers) {
      const worker = await this.#acquire(number);
      if (worker !== undefined) void this.#adopt(worker).then(() => worker.leave());
    }
  }

  readonly #used = (): void => {
    this.#uses -= 1;
    if (this.#uses === 0 && !this.#isIdle) void this.#leaveIdle();
  };

  /** The lease of a place that nobody needs would keep a program from its end. */
  async #leaveIdle(): Promise<void> {
    const { env, shutdown } = this.#parts.context;
    this.#isIdle = true;
    do await sleepUnlessAborted(env, IDLE_MS, shutdown.closing);
    while (this.#uses > 0 && !shutdown.closing.aborted);
    this.#isIdle = false;
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.then((own) => own.leave()).catch(() => {});
  }

  async #ownWorker(): Promise<SagaWorker<Tx, I, R>> {
    for (;;) {
      this.#worker ??= this.#takePlace();
      const taking = this.#worker;
      try {
        const worker = await taking;
        if (!worker.isOver && !this.#avoided.has(worker.number)) return worker;
        if (this.#worker !== taking) continue;
        this.#worker = undefined;
        if (!worker.isOver) void worker.retire();
      } catch (error) {
        if (this.#worker === taking) this.#worker = undefined;
        throw error;
      }
    }
  }

  /** With a low number that is free. Where many are taken, it is drawn from twice as many each time. */
  async #takePlace(): Promise<SagaWorker<Tx, I, R>> {
    const random = this.#parts.context.env.random.stream('engine places');
    for (let tries = 0; tries < NUMBERS_MAX; tries++) {
      const among = Math.min(NUMBERS_MAX - FIRST_NUMBERS, FIRST_NUMBERS * 2 ** (tries - FIRST_NUMBERS));
      const number = tries < FIRST_NUMBERS ? tries : FIRST_NUMBERS + random.below(among);
      const worker = this.#avoided.has(number) ? undefined : await this.#acquire(number);
      if (worker === undefined) continue;
      // Whoever was here before may have left something.
      this.#uses += 1;
      void worker.needed(this.#adopt(worker)).then(this.#used);
      return worker;
    }
    const { name } = this.#parts;
    throw new EngineError('unavailable', `the maximum of ${NUMBERS_MAX} instances is already running sagas ${name}`);
  }

  async #acquire(number: number): Promise<SagaWorker<Tx, I, R> | undefined> {
    const { name, context } = this.#parts;
    const held = await new Lock(context, `saga/${name}/${number}`, this.#lockOptions).tryAcquire();
    if (held === undefined) return undefined;
    const worker = new SagaWorker(this.#parts, number, held);
    // Everything may have been closed since it was won.
    if (held.signal.aborted) void worker.leave();
    else held.signal.addEventListener('abort', () => void worker.leave(), { once: true });
    return worker;
  }

  #adopt(worker: SagaWorker<Tx, I, R>): Promise<void> {
    const failed = (id: string, error: unknown): void => {
      this.#failed(worker.number, id, error);
      if (!this.#strange.has(id)) void this.#lookAgain(worker);
    };
    return this.#context.run(() => worker.adopt(failed)).catch(() => void this.#lookAgain(worker));
  }

  /** A failure may have left a saga without a runner, and nobody else gets at it while other sagas keep its place taken. */
  async #lookAgain(worker: SagaWorker<Tx, I, R>): Promise<void> {
    if (this.#lookingAgain.has(worker)) return;
    this.#lookingAgain.add(worker);
    await sleepUnlessAborted(this.#parts.context.env, LOOK_AGAIN_MS, worker.signal);
    this.#lookingAgain.delete(worker);
    if (!worker.isOver) await this.#adopt(worker);
  }

  #failed(number: number, id: string, error: unknown): void {
    // What may pass is found again.
    if (error instanceof EngineError && (error.retryable || ['lease-lost', 'closed'].includes(error.code))) return;
    this.#warn(id, error);
    // Also for a right that is missing: whoever takes the place next may have it.
    this.#avoided.add(number);
    if (!(error instanceof EngineError) || error.code === 'mismatch') this.#strange.add(id);
  }

  #warn(id: string, error: unknown): void {
    const isStrange = error instanceof StrangeEdition;
    const reason = isStrange ? error.edition : reasonOf(error);
    if (this.#warned.has(reason)) return;
    this.#warned.add(reason);
    const message = isStrange ? error.message : `saga ${id} of ${this.#parts.name} cannot continue: ${reason}`;
    process.emitWarning(`${message}; openSagas() lists any others`, { code: 'QUORATE_SAGA' });
  }
}

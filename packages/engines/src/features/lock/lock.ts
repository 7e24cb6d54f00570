import { type AbortListener, offAbort, onAbort } from '@quorate/patterns/base';
import { checkAbove, checkFunction, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { whileQueued } from '../../runtime/process/signals.ts';
import { LockHandle } from './lock-handle.ts';
import { inTurn } from './critical-section.ts';
import type { Lines } from './wait-queues.ts';
import { type AcquireOptions, type LockAcquireOptions, patiently } from './wait-limit.ts';
import type { Place } from '../../runtime/context.ts';
import { reenter } from './reentry.ts';
import { heldAround, runAndRelease } from './scopes.ts';
import { Tenure } from './lease-driver.ts';
import { ttlOn } from './ttl.ts';

const TAKE_OPTIONS: Names<LockAcquireOptions & TokenOption> = { signal: true, waitMaxMs: true, token: true };
const TRY_OPTIONS: Names<AcquireOptions & TokenOption> = { signal: true, token: true };

/** Options of locks and of the features built on them. */
export interface LockOptions {
  /**
   * The lease duration in milliseconds, which is how long others wait if this process crashes. The lease is renewed
   * after a third of it. Choose more than the longest process pause that you want to survive. Default 10,000, or the
   * backend's `ttlMinMs` if that is larger.
   */
  readonly ttlMs?: number;
  /**
   * Timeout for the backend's first response, in milliseconds. It does not limit the wait for a held lock, and it
   * applies to each caller in turn; use `waitMaxMs` to limit the total. Default 5,000.
   */
  readonly timeoutMs?: number;
}

/** The option that makes a lock reentrant. */
export interface TokenOption {
  /**
   * The current holder's fencing token, from this or another process. The call then enters without waiting, and
   * releasing its handle does not release the lock. The inner handle ends with the outer one. Rejects with `lease-lost`
   * if the token is not current.
   */
  readonly token?: bigint | undefined;
}

export type { AcquireOptions, LockAcquireOptions } from './wait-limit.ts';
export type { Place } from '../../runtime/context.ts';

const TAKE = new Operation('lock.take');
const HOLD = new Operation('lock.hold');

/** A distributed lock with automatic renewal and fencing tokens. Create it with `shared.lock()`. */
export class Lock<Tx = never> {
  /** The name of the lock. */
  readonly name: string;
  readonly #place: Place<Tx>;
  readonly #ttlMs: number;
  readonly #timeoutMs: number;
  readonly #mayOverlap: boolean;
  #isPermit = false;

  /** For `mayOverlap`, see `AcquireRequest`. @internal */
  constructor(place: Place<Tx>, name: string, options: LockOptions = {}, mayOverlap: boolean = false) {
    this.#mayOverlap = mayOverlap;
    this.#place = place;
    this.name = name;
    this.#ttlMs = ttlOn(place.engine, options.ttlMs);
    this.#timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? 5000, 0);
  }

  /**
   * Creates a lock that is one permit of a semaphore. It is not traced, because the semaphore is.
   * @internal
   */
  static permit<Tx>(place: Place<Tx>, name: string, options: LockOptions): Lock<Tx> {
    const lock = new Lock(place, name, options);
    lock.#isPermit = true;
    return lock;
  }

  /**
   * Waits for the lock. Release the returned handle when you are done.
   *
   * @example
   * await using handle = await shared.lock('invoices').acquire({ waitMaxMs: 5_000 });
   */
  async acquire(options: LockAcquireOptions & TokenOption = {}): Promise<LockHandle<Tx>> {
    checkKnown('lock.acquire', options, TAKE_OPTIONS);
    const { holdings } = this.#place;
    const isOurs = (): boolean => holdings.named([this.name]).some(({ isGuest }) => !isGuest);
    const { token } = options;
    const acquire = (signal: AbortSignal | undefined): Promise<LockHandle<Tx> | undefined> =>
      token === undefined ? this.#acquire(true, signal) : this.#reenter(token, signal);
    return (await patiently(this.#place, options, { name: this.name, locks: [this.name], isOurs }, acquire))!;
  }

  /** @deprecated Use {@link Lock.acquire}. */
  take(options?: LockAcquireOptions & TokenOption): Promise<LockHandle<Tx>> {
    return this.acquire(options);
  }

  /**
   * Acquires the lock without waiting. Returns undefined if it is held, or awaited by another caller in this process.
   */
  async tryAcquire(options: AcquireOptions & TokenOption = {}): Promise<LockHandle<Tx> | undefined> {
    checkKnown('lock.tryAcquire', options, TRY_OPTIONS);
    if (options.token !== undefined) return this.#reenter(options.token, options.signal);
    const { lines } = this.#place;
    if (lines.isEmpty(this.name)) return this.#acquire(false, options.signal);
    if (lines.closing.aborted) return lines.refuse();
    await lines.brake();
    return undefined;
  }

  /** @deprecated Use {@link Lock.tryAcquire}. */
  tryTake(options?: AcquireOptions & TokenOption): Promise<LockHandle<Tx> | undefined> {
    return this.tryAcquire(options);
  }

  /**
   * Acquires the lock, runs `fn`, releases the lock, and returns the result of `fn`. `fn` should stop when
   * `held.signal` aborts, and fence its writes with `held.guard` or `held.token`.
   */
  async run<T>(
    fn: (held: LockHandle<Tx>) => T | Promise<T>,
    options: LockAcquireOptions & TokenOption = {},
  ): Promise<T> {
    checkFunction('fn', fn);
    return runAndRelease(this.#place.lines, await this.acquire(options), inTurn(this.#place, fn, options));
  }

  #reenter(token: bigint, signal: AbortSignal | undefined): Promise<LockHandle<Tx>> {
    return reenter(this.#place, { name: this.name, token, ttlMs: this.#ttlMs, timeoutMs: this.#timeoutMs }, signal);
  }

  #acquire(waits: boolean, signal: AbortSignal | undefined): Promise<LockHandle<Tx> | undefined> {
    if (this.#isPermit || !TAKE.isObserved) return this.#enter(waits, signal);
    const call = { engine: this.#place.engine.name, name: this.name, waits };
    return TAKE.trace(call, () => this.#enter(waits, signal));
  }

  async #enter(waits: boolean, signal: AbortSignal | undefined): Promise<LockHandle<Tx> | undefined> {
    const { lines, engine, env, holdings } = this.#place;
    refuseWithin(lines, this.name);
    const leave = await lines.enter(this.name, signal);
    // Engines with a queue keep their own order.
    const isUnfair = waits && engine.guarantees.waiters === 'unfair';
    const yields = isUnfair && lines.isOthersTurn(this.name, env.clock.monotonic());
    const options = {
      name: this.name,
      ttlMs: this.#ttlMs,
      timeoutMs: this.#timeoutMs,
      waits,
      yields,
      mayOverlap: this.#mayOverlap,
    };
    let abort: AbortListener | undefined;
    let held: LockHandle<Tx> | undefined;
    let loss: EngineError | undefined;
    let leaving: Promise<void> | undefined;
    let outOfQueue: (() => void) | undefined;
    try {
      // Listeners that come after the event hear nothing.
      for (const each of [signal, lines.closing]) each?.throwIfAborted();
      return await new Promise<LockHandle<Tx> | undefined>((resolve, reject) => {
        const tenure = new Tenure(engine.leases, env, options, {
          won: (token) => {
            lines.setRefused(this.name, false);
            const ended = HOLD.isObserved ? HOLD.begin({ engine: engine.name, name: this.name, token }) : undefined;
            let isOverdue = false;
            const out = (): void => {
              holdings.delete(held!);
              lines.moves += 1;
              if (isUnfair && (engine.leases.hadWaiters?.(this.name) ?? tenure.hasWaited))
                lines.gaveBack(this.name, env.clock.monotonic());
              leave();
              ended?.(
                isOverdue || tenure.wasGone
                  ? new EngineError('lease-lost', `${this.name}: the lease had already expired when it was released`)
                  : loss,
              );
            };
            const end = (): Promise<void> => {
              // Work that has blocked the process ends before any timer could tell.
              isOverdue = ended !== undefined && !tenure.isHeld;
              return tenure.end();
            };
            held = new LockHandle({
              name: this.name,
              token,
              engine,
              end,
              abandon: () => tenure.abandon(),
              readClock: () => tenure.readClock(),
              wasRenewed: () => tenure.wasRenewed,
              leave: out,
            });
            holdings.add(held);
            resolve(held);
          },
          lost: (reason) => {
            loss = reason;
            held?.lose(reason);
          },
          refused: () => {
            lines.moves += 1;
            resolve(undefined);
          },
          waiting: () => lines.setRefused(this.name, true),
          hindered: (error) => lines.noteFailure(this.name, error),
          failed: reject,
        });
        const sendAway = (reason: unknown): void => {
          if (leaving === undefined) return reject(reason);
          // At SIGTERM: he might exit before the engine has heard.
          void Promise.allSettled([leaving]).then(() => reject(reason));
        };
        const giveUp = (tells: boolean = false): void => {
          leaving ??= lines.leaves(tenure.end().finally(() => outOfQueue?.()));
          if (tells) sendAway(new EngineError('closed', `${this.name}: the process is shutting down`));
        };
        abort = {
          handleEvent() {
            // Too late: it is the caller's, who is about to hear so, and gives it back himself.
            if (held !== undefined) return;
            sendAway(signal?.aborted === true ? signal.reason : lines.closing.reason);
            giveUp();
          },
        };
        onAbort(signal, abort);
        onAbort(lines.closing, abort);
        tenure.start();
        if (waits && !isUnfair) outOfQueue = whileQueued(holdings, giveUp);
      });
    } finally {
      if (abort !== undefined) for (const each of [signal, lines.closing]) offAbort(each, abort);
      if (held === undefined) leave();
      if (leaving === undefined) outOfQueue?.();
    }
  }
}

/** Code that runs within a lock and takes it again would wait for itself, for ever. */
export function refuseWithin(lines: Lines, name: string): void {
  if (heldAround(lines, (each) => each === name).length === 0) return;
  throw invalid(
    `this code already holds the lock ${name} and would deadlock: pass the handle along, or re-enter with lock.run(fn, { token: held.token })`,
  );
}

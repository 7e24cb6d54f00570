import type { TimeEnv } from '@quorate/env/async';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { type Gate, GateWaiter } from '@quorate/patterns/resilience';

export interface PermitOptions {
  /** The index of the queue to wait in. Default 0. */
  readonly lane?: number;
  /** Stop waiting when one of these aborts. */
  readonly signals?: readonly (AbortSignal | undefined)[];
  /** Stop waiting at this time. */
  readonly deadline?: Instant;
  /** Stop waiting when no request has had a response for this long. The queue itself may take any time. */
  readonly silenceMaxMs?: number;
}

/** What a permit needs from its limiter. */
export interface PermitSource {
  readonly env: TimeEnv;
  readonly gate: Gate;
  /** When the last response arrived, by the monotonic clock. */
  readonly respondedAt: number;
}

/** A request for one of a limiter's slots. Always dispose of it, whether or not it was granted. */
export class Permit extends GateWaiter implements Disposable {
  /** Resolves when the permit stops waiting. Undefined if it never had to wait. Check `isGranted` afterwards. */
  readonly decided: Promise<void> | undefined;
  /** When it joined the queue. */
  readonly queuedAt: number = 0;
  readonly options: PermitOptions;
  readonly #source: PermitSource;
  #state: 'waiting' | 'granted' | 'over' = 'waiting';
  #silentMs = 0;
  #timer: Disposable | undefined;
  #resolve: (() => void) | undefined;

  constructor(source: PermitSource, options: PermitOptions) {
    super();
    this.lane = options.lane ?? 0;
    this.options = options;
    this.#source = source;
    if (source.gate.ask(this) === 'entered') {
      this.#state = 'granted';
      return;
    }
    this.queuedAt = source.env.clock.monotonic();
    this.decided = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#watch();
    const { signals = [] } = options;
    if (signals.some((signal) => signal?.aborted)) this.handleEvent();
    else for (const signal of signals) onAbort(signal, this);
  }

  get isGranted(): boolean {
    return this.#state === 'granted';
  }

  /** How long the backend had been silent when the wait ended, counted from `queuedAt` at the earliest. */
  get silentMs(): number {
    return this.#silentMs;
  }

  override enter(): void {
    this.#stopWaiting('granted');
  }

  /** Listens to the signals. */
  handleEvent(): void {
    if (this.#source.gate.giveUp(this)) this.#stopWaiting('over');
  }

  /** Releases the slot, or leaves the queue. Idempotent. */
  [Symbol.dispose](): void {
    if (this.#state !== 'granted') return this.handleEvent();
    this.#state = 'over';
    this.#source.gate.leave();
  }

  get #silentSince(): number {
    return Math.max(this.queuedAt, this.#source.respondedAt);
  }

  #watch(): void {
    const { deadline = Number.POSITIVE_INFINITY, silenceMaxMs = Number.POSITIVE_INFINITY } = this.options;
    const dueAt = (): number => Math.min(deadline, this.#silentSince + silenceMaxMs);
    const at = dueAt();
    if (at === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#source.env.timers.at(Instant.of(at), () => (dueAt() > at ? this.#watch() : this.handleEvent()));
  }

  #stopWaiting(state: 'granted' | 'over'): void {
    this.#state = state;
    this.#silentMs = this.#source.env.clock.monotonic() - this.#silentSince;
    this.#timer?.[Symbol.dispose]();
    for (const signal of this.options.signals ?? []) offAbort(signal, this);
    this.#resolve?.();
  }
}

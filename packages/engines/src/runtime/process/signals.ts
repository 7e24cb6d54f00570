/**
 * Handles SIGTERM in a program that has no handler of its own. Lock holders get a moment to stop and release, and the
 * process then ends by the signal. SIGINT is handled in the same way, but only for features that ask for it. See
 * docs/decisions/0013.
 */

/** Well below the 10 seconds or more that supervisors wait before they kill a process. */
const GRACE_MS = 2000;
/** The exit status that a shell reports after each signal. */
const EXIT_STATUS = { SIGINT: 130, SIGTERM: 143 };

/** Rejects a coordinator's waiting calls and aborts its holders' signals. It releases nothing. */
export type Stop = () => void;

/**
 * Gives up a position in a backend's wait queue. If `rejects` is true, the waiting call also rejects, because a holder
 * may be waiting for it. Otherwise the call stays pending, so that its caller cannot exit before every position has
 * been given up.
 */
export type LeaveQueue = (rejects: boolean) => void;

/** Work that precedes the stop, such as taking a service instance out of rotation. */
export type Drain = () => Promise<unknown>;

function ignore(): void {}

class SignalHandler {
  readonly #signal: 'SIGINT' | 'SIGTERM';
  /** `application`: the program has its own handler, so this one stays out of the way permanently. */
  #state: 'unused' | 'listening' | 'application' | 'draining' | 'terminating' | 'terminated' = 'unused';
  /** One entry for each coordinator that holds a lease. */
  readonly #holders = new Set<Stop>();
  readonly #waiters = new Set<LeaveQueue>();
  readonly #drains = new Set<Drain>();

  constructor(signal: 'SIGINT' | 'SIGTERM') {
    this.#signal = signal;
  }

  /** PID 1 ignores a signal that it does not handle. It would miss SIGTERM while it waits, and become leader later. */
  coordinatorCreated(): void {
    if (process.pid === 1 && this.#state === 'unused') this.#listen();
  }

  addHolder(stop: Stop): void {
    this.#holders.add(stop);
    if (this.#state === 'unused') this.#listen();
    else if (this.#state === 'terminating') stop();
  }

  /** May end the process within this call, so that code after the last lock does not continue as if it had finished. */
  removeHolder(stop: Stop): void {
    this.#holders.delete(stop);
    this.#exitIfIdle();
  }

  /** An abandoned queue position blocks later waiters until it expires. Returns a function that removes the waiter. */
  addWaiter(leave: LeaveQueue): () => void {
    this.#waiters.add(leave);
    if (this.#state === 'unused') this.#listen();
    else if (this.#state === 'terminating') leave(this.#holders.size > 0);
    return () => {
      this.#waiters.delete(leave);
      this.#exitIfIdle();
    };
  }

  addDrain(drain: Drain): void {
    this.#drains.add(drain);
    if (this.#state === 'unused') this.#listen();
  }

  removeDrain(drain: Drain): void {
    this.#drains.delete(drain);
  }

  /** The listener stays when nothing is held: Node.js drops a pending signal if its listener is removed. */
  #listen(): void {
    this.#state = process.listenerCount(this.#signal) > 0 ? 'application' : 'listening';
    if (this.#state !== 'listening') return;
    process.on(this.#signal, this.#onSignal);
    process.on('newListener', this.#onNewListener);
  }

  /**
   * Removes our listener when the application adds one. Packages such as `signal-exit` end the process only if the
   * signal has no other listener, so ours would keep it alive.
   */
  readonly #onNewListener = (event: string | symbol): void => {
    if (event !== this.#signal) return;
    this.#state = 'application';
    process.off('newListener', this.#onNewListener);
    // Wait until the new listener is added. Node.js stops handling the signal when the list becomes empty.
    process.nextTick(() => process.off(this.#signal, this.#onSignal));
  };

  /** Stays registered, because a signal to a process group arrives twice if npm forwards it. */
  readonly #onSignal = (): void => {
    if (this.#state !== 'listening') return;
    process.off('newListener', this.#onNewListener);
    // Interrupted work rejects, which this program never had to expect. That must not end it before others release.
    process.on('uncaughtException', ignore).on('unhandledRejection', ignore);
    if (this.#drains.size === 0) return this.#terminate();
    this.#state = 'draining';
    void Promise.allSettled([...this.#drains].map((drain) => drain())).then(() => this.#terminate());
  };

  #terminate(): void {
    this.#state = 'terminating';
    if (this.#holders.size + this.#waiters.size === 0) return this.#exit();
    // Leases that are still held then are left to expire, because their work may still be running.
    setTimeout(() => this.#exit(), GRACE_MS);
    for (const leave of [...this.#waiters]) leave(this.#holders.size > 0);
    for (const stop of [...this.#holders]) stop();
  }

  #exitIfIdle(): void {
    if (this.#state === 'terminating' && this.#holders.size + this.#waiters.size === 0) this.#exit();
  }

  #exit(): void {
    if (this.#state === 'terminated') return;
    this.#state = 'terminated';
    process.off('uncaughtException', ignore).off('unhandledRejection', ignore).off(this.#signal, this.#onSignal);
    if (process.pid === 1) process.exit(EXIT_STATUS[this.#signal]);
    try {
      process.kill(process.pid, this.#signal);
    } catch {
      // Deno may require a permission to send a signal.
      process.exit(EXIT_STATUS[this.#signal]);
    }
  }
}

export type Sigterm = Pick<
  SignalHandler,
  'coordinatorCreated' | 'addHolder' | 'removeHolder' | 'addWaiter' | 'addDrain' | 'removeDrain'
>;

export const sigterm: Sigterm = /* @__PURE__ */ new SignalHandler('SIGTERM');

export type Sigint = Pick<SignalHandler, 'addDrain' | 'removeDrain'>;

export const sigint: Sigint = /* @__PURE__ */ new SignalHandler('SIGINT');

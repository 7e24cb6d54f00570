/**
 * Waiting claims in Redis. The worker sends `BLPOP` and the claim script together, on a dedicated connection. Redis
 * runs the script as soon as `BLPOP` returns, which is usually when a job is added.
 */
import { doubling } from '@quorate/env/async';
import type { AwaitedClaim, ClaimWait, ClaimWaiter, WakeupListener } from '../../../ports/queue-claims.ts';
import type { QueueClaimRequest, QueueExchange } from '../../../ports/queue-store.ts';
import { type EngineEnv, withTimeout } from '../../../runtime/async/time.ts';
import { followWakeups } from '../../../runtime/async/wakeups.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { type RedisClient, type Run, runOf } from '../client.ts';
import type { Database } from '../database.ts';
import { OwnConnection } from '../own-connection.ts';
import { type Call, callOf } from './calls.ts';
import { queueKey } from './layout.ts';
import { END_WAIT, tokenKeys } from './wake-tokens.ts';

/** The server's clock is read again after this time, because the two clocks drift apart. */
const CLOCK_READING_MS = 60_000;
/**
 * The pause before the connection is opened again. It grows long, because a proxy or an ACL may refuse every attempt.
 */
const retryDelayMs = doubling(1000, 300_000);

/** The response to a waiting claim. `now` is the server's time when it ran the claim. */
export type TimedExchange = QueueExchange & { readonly now?: number | undefined };

/** What it takes to open another connection. */
export interface RedisAccess {
  readonly env: EngineEnv;
  readonly client: RedisClient;
  readonly database: Database;
}

export interface RedisWaiterOptions extends RedisAccess {
  /** Runs scripts on the application's client. */
  readonly run: Run;
  readonly prefix: string;
  readonly queue: string;
  readonly listener: WakeupListener;
  wakeups(): AsyncIterable<void>;
  /** Sends the claim that follows a wait. */
  exchange(call: Call, request: QueueClaimRequest): Promise<TimedExchange>;
}

export class RedisClaimWaiter implements ClaimWaiter {
  readonly #options: RedisWaiterOptions;
  #connection: OwnConnection | undefined;
  /** Set once the connection is open. */
  #call: Call | undefined;
  /**
   * The latest reading of the server's clock: its time `serverMs`, and the local time `sentAt` of the request for it.
   */
  #reading = { serverMs: 0, sentAt: 0 };
  #isWaiting = false;
  /**
   * True until the pub/sub wake-up for the latest waiting claim arrives, which may be after the claim's jobs. That
   * wake-up is not passed on to the worker.
   */
  #expectsWakeup = false;
  #failures = 0;
  #retryAt = Number.NEGATIVE_INFINITY;

  constructor(options: RedisWaiterOptions) {
    this.#options = options;
    const { env, listener, wakeups } = options;
    // Each wake-up comes with a token for `BLPOP` (see `wake-tokens.ts`), so a worker with a waiting claim ignores it.
    const onWakeup = (): void => {
      if (!this.#isWaiting && !this.#expectsWakeup) listener.onWakeup();
      this.#expectsWakeup = false;
    };
    void followWakeups(env, { ...listener, open: wakeups, onWakeup });
    listener.signal.addEventListener('abort', () => this.#close(), { once: true });
  }

  claim(request: QueueClaimRequest, wait: ClaimWait): Promise<AwaitedClaim> | undefined {
    if (this.#connection?.isCurrent === false) this.#close();
    if (this.#call !== undefined) return this.#claim(this.#connection!, this.#call, request, wait);
    if (this.#connection === undefined && this.#now >= this.#retryAt) void this.#open();
    return undefined;
  }

  get #now(): number {
    return this.#options.env.clock.monotonic();
  }

  async #open(): Promise<void> {
    const { env, client, database, prefix, queue, listener } = this.#options;
    const connection = OwnConnection.beside(client, queueKey(prefix, queue, 'meta'));
    if (connection === undefined) return;
    this.#connection = connection;
    try {
      const own = await withTimeout(env, REQUEST_TIMEOUT_MS, queue, async () => {
        const opened = await connection.open();
        await this.#readClock(connection);
        return opened;
      });
      if (this.#connection !== connection) return;
      this.#call = callOf(runOf(own, database), prefix);
      listener.onWakeup();
    } catch {
      this.#fail(connection);
    }
  }

  async #readClock(connection: OwnConnection): Promise<void> {
    const sentAt = this.#now;
    this.#reading = { serverMs: await connection.time(), sentAt };
  }

  async #claim(
    connection: OwnConnection,
    call: Call,
    request: QueueClaimRequest,
    wait: ClaimWait,
  ): Promise<AwaitedClaim> {
    const { env, run, prefix, queue, exchange } = this.#options;
    const keys = tokenKeys(prefix, queue, request.claimId, request.versions);
    const end = (): void => void run(END_WAIT, keys.slice(-1)).catch(() => {});
    // Redis 5 accepts only whole seconds.
    const seconds = Math.ceil(wait.silentMaxMs() / 1000);
    const sentAt = this.#now;
    let hasBlocked = true;
    const send = (): ReturnType<typeof exchange> => {
      if (sentAt - this.#reading.sentAt > CLOCK_READING_MS) this.#readClock(connection).catch(() => {});
      // If the server refuses `BLPOP`, it still runs the claim, so the claim's response must not be lost.
      const popped = connection.pop(keys, seconds).catch(() => {
        hasBlocked = false;
      });
      return Promise.all([exchange(call, request), popped]).then(([response]) => response);
    };
    this.#isWaiting = this.#expectsWakeup = true;
    wait.signal.addEventListener('abort', end);
    try {
      const { jobs, dueInMs, isDrained, now } = await withTimeout(
        env,
        1000 * seconds + REQUEST_TIMEOUT_MS,
        queue,
        send,
      );
      this.#expectsWakeup &&= jobs.length > 0;
      if (hasBlocked) this.#failures = 0;
      else this.#fail(connection);
      const claimedAt = Math.max(sentAt, this.#reading.sentAt + now! - this.#reading.serverMs);
      return { jobs, dueInMs, isDrained: isDrained === true, ageMs: Math.max(0, this.#now - claimedAt) };
    } catch (error) {
      this.#fail(connection);
      throw error;
    } finally {
      this.#isWaiting = false;
      wait.signal.removeEventListener('abort', end);
    }
  }

  #fail(connection: OwnConnection): void {
    if (this.#connection !== connection) return;
    this.#retryAt = this.#now + retryDelayMs(++this.#failures);
    this.#close();
  }

  #close(): void {
    this.#connection?.[Symbol.dispose]();
    this.#connection = this.#call = undefined;
    this.#expectsWakeup = false;
  }
}

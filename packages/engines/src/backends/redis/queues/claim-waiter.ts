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

/**
 * How long a reading of the server's clock is used. It is then renewed, because the local clock drifts from the
 * server's.
 */
const CLOCK_READING_MS = 60_000;
/**
 * The delay before the dedicated connection is opened again after a failure. It doubles up to five minutes, because a
 * proxy or an ACL may refuse every attempt.
 */
const retryDelayMs = doubling(1000, 300_000);

/** The response to a waiting claim. `now` is the server's time at which the claim script ran. */
export type TimedExchange = QueueExchange & { readonly now?: number | undefined };

/** The values that are needed to open a dedicated connection to the application's Redis database. */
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
  /** Sends the claim script through `call`. It is pipelined after `BLPOP`, so Redis runs it when the wait ends. */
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
   * True while a pub/sub wake-up is expected for the jobs of the latest waiting claim. That wake-up can arrive after
   * the claim has returned the jobs. It is redundant then, and is not passed on to the worker.
   */
  #expectsWakeup = false;
  #failures = 0;
  #retryAt = Number.NEGATIVE_INFINITY;

  constructor(options: RedisWaiterOptions) {
    this.#options = options;
    const { env, listener, wakeups } = options;
    // A script that publishes a wake-up also pushes a token that unblocks `BLPOP` (see `wake-tokens.ts`). So the worker
    // needs the pub/sub wake-up only if it has no waiting claim.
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
      // A failure of `BLPOP` is only noted, not thrown. The server still runs the claim that is pipelined after it, and
      // the jobs in that claim's response must reach the worker.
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

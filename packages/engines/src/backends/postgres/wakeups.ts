/**
 * Wakes idle queue workers and outbox relays with `NOTIFY`. Each registers, under a topic, the channel on which its
 * process already listens for locks. The topic of a queue is its name.
 *
 * A transaction that notifies holds a server-wide lock while it commits. So notifications are separate statements,
 * are throttled, and are not sent at all to a topic without listeners.
 */
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LeaseConnection } from '../sql/lease-connection.ts';
import type { PostgresClient, Query } from './client.ts';
import type { Listener } from './leases/subscriber.ts';
import type { Tables } from './schema.ts';

/** A worker renews its registration at this interval. It lasts three times as long. */
const REGISTER_MS = 30_000;
const RETRY_MS = 1000;
/** The minimum time between two notifications from this process to one topic. */
const THROTTLE_MS = 10;
/** The commit of the application's transaction cannot be observed, so workers are woken after each of these delays. */
const AFTER_TRANSACTION_MS: readonly number[] = [5, 40, 200];

export interface WakeupOptions {
  readonly env: EngineEnv;
  readonly query: Query;
  readonly tables: Tables;
  /** False for a single connection, where a notification would become part of the application's transaction. */
  readonly isPool: boolean;
  readonly connection: LeaseConnection<PostgresClient>;
  /** Returns undefined if this process cannot listen. */
  readonly listener: () => Listener | undefined;
}

/** Lock notifications carry only hexadecimal digits, so they cannot be mistaken for this. */
const payloadOf = (topic: string): string => `queue/${topic}`;

export class Wakeups {
  readonly #options: WakeupOptions;
  /** The delays before the notifications that are still to be sent, by their cause and topic. */
  readonly #pending = new Map<string, number[]>();
  #connected = new AbortController();
  /** Nothing is sent until then. An outbox also works with an older schema, which lacks the table of listeners. */
  #refusedUntil: number = Number.NEGATIVE_INFINITY;

  constructor(options: WakeupOptions) {
    this.#options = options;
  }

  notify(topic: string): void {
    void this.#send(`now ${topic}`, topic, [0]);
  }

  notifyAfterTransaction(topic: string): void {
    if (this.#options.isPool) void this.#send(`later ${topic}`, topic, [...AFTER_TRANSACTION_MS]);
  }

  /** Drops the pending notifications. */
  disconnect(): void {
    this.#connected.abort();
    this.#connected = new AbortController();
  }

  async #send(id: string, topic: string, delays: number[]): Promise<void> {
    const isSending = this.#pending.has(id);
    this.#pending.set(id, delays);
    if (isSending) return;
    const { env, tables } = this.#options;
    const { signal } = this.#connected;
    const statement = `select pg_notify(channel, $2)::text as sent, ${tables.asyncCommit} as durable
from ${tables.queueListener} where queue = $1 and until > now()`;
    for (let delayMs = delays.shift(); delayMs !== undefined; delayMs = this.#pending.get(id)!.shift()) {
      if (delayMs > 0) await sleepUnlessAborted(env, delayMs, signal);
      if (signal.aborted) break;
      // Workers find the jobs by polling if this fails.
      await this.#query(statement, [topic, payloadOf(topic)]).catch(() => {});
      await sleepUnlessAborted(env, THROTTLE_MS, signal);
    }
    this.#pending.delete(id);
  }

  /** Does nothing for a while after a refusal, so that the server's log is not flooded. */
  async #query(statement: string, parameters: string[]): Promise<void> {
    const { env, query } = this.#options;
    if (env.clock.monotonic() < this.#refusedUntil) return;
    try {
      await query(statement, parameters);
    } catch (error) {
      if (!isTransient(error)) this.#refusedUntil = env.clock.monotonic() + REGISTER_MS;
      throw error;
    }
  }

  /** Also keeps the pool's reserved connection, so that handlers cannot starve the renewal of their own claims. */
  async *listen(topic: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const { env, connection } = this.#options;
    const id = randomId(env);
    const release = (): void => connection.drop(id);
    signal.addEventListener('abort', release);
    try {
      while (!signal.aborted) {
        connection.hold(id, 3 * REGISTER_MS);
        const round = new AbortController();
        void sleepUnlessAborted(env, REGISTER_MS, signal, round.signal).then(() => round.abort());
        try {
          yield* this.#listenOnce(topic, round.signal);
        } catch {
          // The worker polls until the next round succeeds.
        } finally {
          await sleepUnlessAborted(env, RETRY_MS, round.signal);
          round.abort();
        }
      }
    } finally {
      signal.removeEventListener('abort', release);
      release();
    }
  }

  async *#listenOnce(topic: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const { tables } = this.#options;
    const listener = this.#options.listener();
    if (listener === undefined) return;
    await listener.subscription.start();
    if (signal.aborted) return;
    await this.#query(
      `with expired as (delete from ${tables.queueListener} where until < now() and (queue, channel) <> ($1, $2))
insert into ${tables.queueListener} (queue, channel, until) values ($1, $2, now() + interval '${3 * REGISTER_MS} milliseconds')
on conflict (queue, channel) do update set until = excluded.until`,
      [topic, listener.channel],
    );
    // Jobs may have been added before the registration.
    yield;
    yield* listener.subscription.of(payloadOf(topic), signal);
  }
}

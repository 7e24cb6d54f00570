/**
 * Wakes idle queue workers and outbox relays with `NOTIFY`. Each registers, under a topic, the channel on which its
 * process already listens for locks. The topic of a queue is its name.
 *
 * A transaction that notifies holds a server-wide lock while it commits. So notifications are throttled, and are not
 * sent at all to a topic without listeners. A write after a pause notifies at its own commit, and any other is followed
 * by a statement that does not wait for the disk. Listeners on the sender's own channel are woken directly.
 */
import { Batcher, nextMicrotask, repeat } from '@quorate/env/async';
import type { MergeDetails } from '../../runtime/async/notifier.ts';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LeaseConnection } from '../sql/lease-connection.ts';
import { ChannelProof, ECHO, ECHO_MS } from '../support/channel-proof.ts';
import { ENDINGS_MAX_LENGTH, joinedEndings } from '../support/queues/ending-lines.ts';
import type { PostgresClient, Query, Row } from './client.ts';
import { ASYNC_COMMIT } from './expressions.ts';
import type { Listener } from './leases/subscriber.ts';
import { notificationOf } from './notifications.ts';
import type { Tables } from './schema.ts';

/** One statement renews all registrations at this interval, and sends an echo. They last three times as long. */
const REGISTER_MS = ECHO_MS;
const RETRY_MS = 1000;
/**
 * The pause after a notification grows with the number of calls that it has merged. So a caller that waits for each
 * result is not delayed, and a stream of calls costs few statements.
 */
const PAUSE_PER_CALL_MS = 1;
const PAUSE_MAX_MS = 10;
/** The commit of the application's transaction cannot be observed, so workers are woken after each of these delays. */
const AFTER_TRANSACTION_MS: readonly number[] = [5, 40, 200];
/**
 * A write that began before a listener's registration does not notify it. So the listener looks again after this time.
 */
const REGISTERED_RECHECK_MS = 100;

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

interface Pending {
  /** The delays before the notifications still to be sent. */
  delays: number[];
  /** The calls since the last notification, and their combined `endings`. */
  calls: number;
  endings?: string | undefined;
  /** Whether one of those calls has not notified the other processes itself. */
  isUnsent?: boolean;
}

/** The parameters of `notifiedColumn`. The first is null if the write must not notify. */
export type NotificationParameters = readonly [ownChannel: string | null, payload: string];

export class Wakeups {
  readonly #options: WakeupOptions;
  /** By cause and topic. */
  readonly #pending = new Map<string, Pending>();
  /** By the same ids: the delay that is running. A new transaction must not wait for the long last one of another. */
  readonly #delays = new Map<string, { readonly until: number; readonly skip: AbortController }>();
  #connected = new AbortController();
  /** Nothing is sent until then. An outbox also works with an older schema, which lacks the table of listeners. */
  #refusedUntil: number = Number.NEGATIVE_INFINITY;
  /** The open streams. */
  readonly #streams = new Set<{ readonly topic: string }>();
  /** Ends the renewals of the registrations, when the last stream closes. */
  #listening: AbortController | undefined;
  readonly #registrations: Batcher<string, undefined>;
  /** The topics whose latest registration has succeeded. */
  readonly #registered = new Set<string>();
  /** Set once a stream has tried to listen. */
  #listener: Listener | undefined;
  readonly #proof: ChannelProof;

  constructor(options: WakeupOptions) {
    this.#options = options;
    this.#proof = new ChannelProof(options.env.clock);
    const send = async (topics: readonly string[]): Promise<undefined[]> => {
      await this.#register(topics);
      return [];
    };
    this.#registrations = new Batcher({ send, defer: nextMicrotask });
  }

  /** Whether the notifications of a topic are known to arrive. */
  reaches(topic: string): boolean {
    return this.#registered.has(topic) && this.#proof.holdsFor(this.#listener?.subscription);
  }

  /** @param endings The text of `ending-lines.ts`. It is dropped if the notification would be too large. */
  notify(topic: string, endings?: string): void {
    void this.#send(`now ${topic}`, topic, [0], endings);
  }

  /**
   * Returns the parameters for a write that is its own transaction, and has a `notifiedColumn`. Call `wrote`
   * afterwards.
   */
  parametersFor(topic: string, endings?: string): NotificationParameters {
    const mayNotify = this.#options.tables.asyncCommit === ASYNC_COMMIT && !this.#pending.has(`now ${topic}`);
    return [mayNotify ? (this.#listener?.channel ?? '') : null, notificationOf(payloadOf(topic), endings)];
  }

  /** Wakes the listeners that a write has not woken. `row` is from its response. */
  wrote(topic: string, row: Row | undefined, endings?: string): void {
    const notified = row?.['notified'];
    if (typeof notified === 'boolean') void this.#send(`now ${topic}`, topic, [0], endings, notified);
  }

  notifyAfterTransaction(topic: string, delaysMs: readonly number[] = AFTER_TRANSACTION_MS): void {
    if (this.#options.isPool) void this.#send(`later ${topic}`, topic, [...delaysMs]);
  }

  /** Drops the pending notifications. */
  disconnect(): void {
    this.#connected.abort();
    this.#connected = new AbortController();
  }

  async #send(id: string, topic: string, delays: number[], endings?: string, isSent = false): Promise<void> {
    const isSending = this.#pending.has(id);
    const pending: Pending = this.#pending.get(id) ?? { delays, calls: 0 };
    this.#pending.set(id, pending);
    pending.delays = delays;
    pending.isUnsent ||= !isSent;
    const joined = pending.calls++ === 0 ? endings : joinedEndings(pending.endings, endings);
    pending.endings = joined !== undefined && joined.length <= ENDINGS_MAX_LENGTH ? joined : undefined;
    const { env, tables } = this.#options;
    const running = this.#delays.get(id);
    if (running !== undefined && running.until > env.clock.monotonic() + delays[0]!) running.skip.abort();
    if (isSending) return;
    const { signal } = this.#connected;
    const statement = `select pg_notify(channel, $2)::text as sent, ${tables.asyncCommit} as durable
from ${tables.queueListener} where queue = $1 and until > now() and channel <> $3`;
    for (let delayMs = delays.shift(); delayMs !== undefined; delayMs = pending.delays.shift()) {
      const isSkipped = delayMs > 0 && !(await this.#delay(id, delayMs, signal));
      if (signal.aborted) break;
      if (isSkipped) continue;
      const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_PER_CALL_MS * pending.calls);
      const { isUnsent } = pending;
      pending.calls = 0;
      // The delays after a transaction all belong to one call.
      pending.isUnsent = pending.delays.length > 0;
      const own = this.#listener;
      const woken = own?.subscription.deliver(payloadOf(topic), pending.endings) === true ? own.channel : '';
      // Workers find the jobs by polling if this fails.
      if (isUnsent)
        await this.#query(statement, [topic, notificationOf(payloadOf(topic), pending.endings), woken]).catch(() => {});
      await sleepUnlessAborted(env, pauseMs, signal);
    }
    this.#pending.delete(id);
  }

  /** Returns false if a later call has ended the delay early. */
  async #delay(id: string, delayMs: number, signal: AbortSignal): Promise<boolean> {
    const { env } = this.#options;
    const skip = new AbortController();
    this.#delays.set(id, { until: env.clock.monotonic() + delayMs, skip });
    await sleepUnlessAborted(env, delayMs, signal, skip.signal);
    this.#delays.delete(id);
    return !skip.signal.aborted;
  }

  /** Does nothing for a while after a refusal, so that the server's log is not flooded, and then returns false. */
  async #query(statement: string, parameters: string[]): Promise<boolean> {
    const { env, query } = this.#options;
    if (env.clock.monotonic() < this.#refusedUntil) return false;
    try {
      await query(statement, parameters);
      return true;
    } catch (error) {
      if (!isTransient(error)) this.#refusedUntil = env.clock.monotonic() + REGISTER_MS;
      throw error;
    }
  }

  /** Also keeps the pool's reserved connection, so that handlers cannot starve the renewal of their own claims. */
  listen(topic: string, signal: AbortSignal): AsyncGenerator<void, void> {
    return this.detailsOf(topic, signal) as AsyncGenerator<void, void>;
  }

  /** Like `listen`, and yields the details of the notifications. */
  async *detailsOf(
    topic: string,
    signal: AbortSignal,
    merge?: MergeDetails<string>,
  ): AsyncGenerator<string | undefined, void> {
    if (signal.aborted) return;
    const close = this.#open(topic);
    signal.addEventListener('abort', close);
    try {
      while (!signal.aborted) {
        try {
          yield* this.#listenOnce(topic, signal, merge);
        } catch {
          // The worker polls until the next attempt succeeds.
        }
        await sleepUnlessAborted(this.#options.env, RETRY_MS, signal);
      }
    } finally {
      signal.removeEventListener('abort', close);
      close();
    }
  }

  /** Returns the function that closes the stream. */
  #open(topic: string): () => void {
    const stream = { topic };
    this.#streams.add(stream);
    if (this.#listening === undefined) void this.#keepListening();
    return () => {
      if (!this.#streams.delete(stream)) return;
      this.#registered.delete(topic);
      if (this.#streams.size > 0) return;
      this.#listening?.abort();
      this.#listening = undefined;
    };
  }

  async #keepListening(): Promise<void> {
    const { env, connection } = this.#options;
    const id = randomId(env);
    this.#listening = new AbortController();
    const { signal } = this.#listening;
    signal.addEventListener('abort', () => connection.drop(id));
    connection.hold(id, 3 * REGISTER_MS);
    const renew = (): void => {
      connection.hold(id, 3 * REGISTER_MS);
      // Workers poll while their registration has lapsed.
      if (this.#listener?.subscription.isLive === true)
        this.#register([...this.#streams].map(({ topic }) => topic)).catch(() => {});
    };
    await repeat(env, REGISTER_MS, renew, signal);
  }

  async *#listenOnce(
    topic: string,
    signal: AbortSignal,
    merge?: MergeDetails<string>,
  ): AsyncGenerator<string | undefined, void> {
    const listener = this.#options.listener();
    if (listener === undefined) return;
    this.#listener = listener;
    await listener.subscription.start();
    if (signal.aborted) return;
    await this.#registrations.add(topic);
    void sleepUnlessAborted(this.#options.env, REGISTERED_RECHECK_MS, signal).then(
      () => signal.aborted || listener.subscription.deliver(payloadOf(topic)),
    );
    // Jobs may have been added before the registration.
    yield undefined;
    yield* listener.subscription.detailsOf(payloadOf(topic), signal, merge);
  }

  async #register(topics: readonly string[]): Promise<void> {
    const { queueListener, asyncCommit } = this.#options.tables;
    const channel = this.#options.listener()?.channel;
    if (channel === undefined) return;
    const statement = `with topics as (select distinct json_array_elements_text($1::text::json) collate "C" as topic),
expired as (delete from ${queueListener} where until < now() and not (channel = $2 and queue in (table topics))),
registered as (
  insert into ${queueListener} (queue, channel, until)
  select topic, $2, now() + interval '${3 * REGISTER_MS} milliseconds' from topics order by topic
  on conflict (queue, channel) do update set until = excluded.until
) select pg_notify($2, $3)::text as sent, ${asyncCommit} as durable`;
    let isRegistered = false;
    try {
      isRegistered = await this.#query(statement, [JSON.stringify(topics), channel, ECHO]);
    } finally {
      for (const topic of topics) {
        if (isRegistered) this.#registered.add(topic);
        else this.#registered.delete(topic);
      }
    }
  }
}

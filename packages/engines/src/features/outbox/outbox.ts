import { offAbort, onAbort } from '@quorate/patterns/base';
import type { OutboxMessage, OutboxStore } from '../../ports/outbox-store.ts';
import { PendingSet } from '../../runtime/async/pending-set.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import { randomId } from '../../runtime/random-id.ts';
import { syncStoresOf } from '../../runtime/sync-stores.ts';
import {
  checkAbove,
  checkFrom,
  checkFunction,
  checkInteger,
  checkKnown,
  checkName,
  copyOf,
  type Names,
} from '../../runtime/validation/arguments.ts';
import { BATCH_MAX_BYTES, BatchSize, RECORD_MAX_BYTES } from '../../runtime/values/size.ts';
import type { Values } from '../../runtime/values/values.ts';
import { Election } from '../lock/election.ts';
import { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { holdsKeys } from '../queue/options.ts';
import { withErrors } from './dead-letter-errors.ts';
import { outboxStoreOf, unblockKey } from './dead-letters.ts';
import type { Deliver, Message } from './delivery.ts';
import { Relay } from './relay.ts';
import { NewMessages } from './relay-config.ts';
import { joinBody, splitBody } from './stored-body.ts';

export const RELAY_OPTIONS: Names<RelayOptions> = {
  runMaxMs: true,
  concurrentMax: true,
  attemptsMax: true,
  retryDelayMs: true,
  whenPoisoned: true,
  signal: true,
  pollMs: true,
  ttlMs: true,
};

export type { Deliver, Delivery, Message } from './delivery.ts';

/** Options of {@link Outbox.relay}. */
export interface RelayOptions {
  /** Timeout of one delivery, in milliseconds. Default 30,000. */
  readonly runMaxMs?: number;
  /**
   * Maximum number of concurrent deliveries, each with a different key. Default 64.
   *
   * Waiting for a rate limit counts towards `runMaxMs`. With a limit of 2 calls a second, for example, keep this below
   * 30, so that no delivery waits for more than half of its timeout.
   */
  readonly concurrentMax?: number;
  /**
   * Number of failed attempts before a message is dead-lettered. Default 20, which takes about an hour, or 3 if the
   * attempts crash the process.
   */
  readonly attemptsMax?: number;
  /**
   * Returns the delay in milliseconds after a message's nth failure, counted from 1. By default it starts at about a
   * second and doubles up to about five minutes.
   */
  readonly retryDelayMs?: (failures: number) => number;
  /**
   * Whether a dead letter blocks later messages with its key (`hold-key`) or not (`skip`). Default `hold-key`.
   *
   * With `skip` and hundreds of dead letters per key on PostgreSQL, add an index:
   *
   * `create index concurrently on quorate_outbox (name, key) where why is not null and holds`
   */
  readonly whenPoisoned?: 'hold-key' | 'skip';
  /** Stops the relay after the deliveries in flight have finished. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How often an idle relay looks for messages that it was not notified of, in milliseconds. Default 500 for 30 seconds
   * after a message, and then 1,000, or 5,000 where notifications are known to arrive.
   */
  readonly pollMs?: number;
  /** How long other instances wait before taking over from a crashed relay, in milliseconds. Default 10,000. */
  readonly ttlMs?: number;
}

/** Options of {@link Outbox.deadLetters}. */
export interface DeadLetterOptions {
  /** Maximum number of messages to return. Default 100. */
  readonly limit?: number;
  /** The `position` of the last dead letter of the previous page. */
  readonly after?: number | undefined;
  /** Timeout of the query, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
}

/** A message that could not be delivered. */
export interface DeadLetter<M = unknown> extends Message<M> {
  /** The id that its deliveries had. */
  readonly id: string;
  /** The position that its deliveries had. Pass it as `after` to list the next page. */
  readonly position: number;
  /** The error of the last attempt. */
  readonly why: string;
  /** The class name, stack and causes of that error, if they were recorded. */
  readonly errorDetails?: ErrorDetails;
  /** Whether it blocks later messages with its key until `redrive()` or `drop()` is called. */
  readonly holdsKey: boolean;
}

/** The transaction argument of {@link Outbox.send}: the driver's transaction, or undefined on `memory()`. */
export type TxOf<Tx> = [Tx] extends [never] ? undefined : Tx;

/**
 * A transactional outbox. Messages are written in the application's transaction, and delivered only if it commits.
 * Create it with `shared.outbox()`.
 */
export class Outbox<Tx = never, M = unknown> {
  /** The name of the outbox. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #store: OutboxStore<Tx>;

  /** @internal */
  constructor(context: Context<Tx>, name: string) {
    this.name = checkName(name);
    this.#context = context;
    this.#store = outboxStoreOf(context);
  }

  /**
   * Writes messages in `tx`. Call it after the transaction's other writes, so that messages have the order of the
   * changes that they describe. Their bodies may total 64 MiB.
   */
  async send(tx: TxOf<Tx>, ...messages: readonly Message<M>[]): Promise<void> {
    const written = this.#stored(messages);
    const length = written.reduce((sum, { body }) => sum + body.length, 0);
    if (written.length > 0)
      await this.#context.pendingCalls.run(length, () => this.#store.append(tx as Tx, this.name, written));
    else if (isMessage(tx)) throw invalid('send() needs the transaction first, then the message');
    // A relay in this process polls again after a short delay, by which time the transaction has usually committed.
    this.#context.state(NewMessages).notify(this.name);
  }

  /** @internal */
  sendWithin(tx: Tx, messages: readonly Message<M>[]): void {
    syncStoresOf(this.#context, tx).outboxes.append(this.name, this.#stored(messages));
  }

  #stored(messages: readonly Message<M>[]): OutboxMessage[] {
    const { env, values, hooks } = this.#context;
    const context = messages.length === 0 ? undefined : hooks.capture();
    const size = new BatchSize('the bodies of one send()', RECORD_MAX_BYTES);
    return messages.map((message) => {
      if (Array.isArray(message)) throw invalid('send() does not take an array: call send(tx, ...messages)');
      const { key, body } = message ?? {};
      if (body !== undefined) checkKnown('a message', message, { key: true, body: true });
      const text = joinBody({ context, body: values.encode('body', body, RECORD_MAX_BYTES) });
      size.add(text);
      return { id: randomId(env), key: checkName(key, 'key'), body: text };
    });
  }

  /**
   * Delivers messages at least once. Call it in every instance; one of them is active at a time. Resolves when `signal`
   * aborts or the coordinator is closed, and rejects only on permanent errors.
   *
   * After two early crashes, the relay delivers one message at a time to find their cause. If crashes continue, stop
   * the relays and delete the row. A running relay delivers what it has already read, and a locked row can block the
   * whole outbox.
   *
   * If reading the table takes over ten seconds, delivery stalls with a `QUORATE_OUTBOX` warning. Look for table locks,
   * or give the relay its own pool.
   */
  async relay(deliver: Deliver<M>, options: RelayOptions = {}): Promise<void> {
    checkFunction('deliver', deliver);
    const current = copyOf(options, RELAY_OPTIONS);
    const { signal, ttlMs, pollMs = 500, runMaxMs, concurrentMax, retryDelayMs, ...others } = current;
    checkAbove('pollMs', pollMs, 0);
    const sendMs = checkAbove('runMaxMs', runMaxMs ?? 30_000, 0);
    for (const name of ['concurrentMax', 'attemptsMax'] as const) checkFrom(name, current[name] ?? 1, 1);
    if (retryDelayMs !== undefined) checkFunction('retryDelayMs', retryDelayMs);
    // The kernel has its own names for these two.
    const rest = {
      ...others,
      ...(concurrentMax !== undefined && { sendingMax: concurrentMax }),
      ...(retryDelayMs !== undefined && { delayMs: retryDelayMs }),
    };
    holdsKeys(rest);
    const [context, name] = [this.#context, this.name];
    const lock = new Lock(context, `outbox/${name}`, ttlMs === undefined ? {} : { ttlMs }, { isStandby: true });
    const config = {
      context,
      name,
      store: this.#store,
      deliver,
      pollMs,
      backsOff: current.pollMs === undefined,
      sendMs,
      options: rest,
    };
    const { shutdown } = context;
    const leases = new PendingSet<object>();
    const lead = async (lease: LockHandle<Tx>): Promise<void> => {
      leases.add(lease);
      try {
        while ((await new Relay(config, lease).run()) === 'restart');
      } finally {
        leases.delete(lease);
      }
    };
    const stop = new AbortController();
    const forward = { handleEvent: () => stop.abort(signal?.reason) };
    if (signal?.aborted === true) forward.handleEvent();
    context.declarations.start(
      {
        subject: `the relay of outbox ${name}`,
        identity: [deliver],
        advice: 'each message goes to only one relay, so use one outbox per receiver',
      },
      () => ({ stopping: stop.signal, stop: () => stop.abort(new EngineError('closed', 'the relay was replaced')) }),
    );
    onAbort(signal, forward);
    const participation = shutdown.join({
      drain: () => stop.abort(shutdown.draining.reason),
      running: { jobsMs: leases },
    });
    try {
      await new Election(lock, context.env).run((lease) => outsideAll(() => lead(lease)), { signal: stop.signal });
    } catch (error) {
      const isClosed = error instanceof EngineError && error.code === 'closed';
      if (!isClosed && signal?.aborted !== true) throw error;
      if (isClosed) await shutdown.throttleRefusal();
    } finally {
      offAbort(signal, forward);
      participation[Symbol.dispose]();
      stop.abort();
    }
    // The application may close its database client next, which other work still needs during the grace periods.
    if (shutdown.phase === 'draining' && signal?.aborted !== true)
      await new Promise((resolve) => onAbort(shutdown.closing, { handleEvent: () => resolve(undefined) }));
    // A loop that calls this again after the shutdown must not starve the event loop.
    if (shutdown.closing.aborted) await shutdown.throttleRefusal();
  }

  /**
   * Lists the dead letters, oldest first. Messages requeued by `redrive()` or `drop()` count as sent at that time. A
   * body that is not valid JSON, after a manual edit, is returned as a string. A page ends early at 16 MiB, so
   * continue with `after` until one is empty.
   */
  async deadLetters(options: DeadLetterOptions = {}): Promise<readonly DeadLetter<M>[]> {
    const { limit = 100, after = 0, timeoutMs } = options;
    checkInteger('after', after, 0);
    if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
    if (!Number.isSafeInteger(checkAbove('limit', limit, 0))) throw invalid(`limit must be an integer, not ${limit}`);
    const found = await withTimeouts(this.#context.env, this.#store as OutboxStore<never>, timeoutMs).parked(
      this.name,
      limit,
      BATCH_MAX_BYTES,
      after,
    );
    const letters = await withErrors(this.#context, this.name, found, timeoutMs);
    const { values } = this.#context;
    return letters.map((each) => ({
      ...each,
      why: values.inspectText(each.why),
      body: bodyOrText(values, splitBody(each.body).body) as M,
    }));
  }

  /**
   * Requeues the dead letters of `key`, followed by the messages that they block. Returns the number of dead letters.
   *
   * Like `drop()`, it assigns new positions. With a large backlog, both can time out and still take effect.
   */
  redrive(key: string): Promise<number> {
    return unblockKey(this.#context, this.name, key, 'retry');
  }

  /** Deletes the dead letters of `key` and unblocks the messages behind them. Returns the number of dead letters. */
  drop(key: string): Promise<number> {
    return unblockKey(this.#context, this.name, key, 'drop');
  }
}

/** Detects a message in the place of the transaction, which would otherwise be dropped silently. */
function isMessage(tx: unknown): boolean {
  const { key, body } = (tx ?? {}) as Partial<Message>;
  return typeof key === 'string' && body !== undefined;
}

function bodyOrText(values: Values, body: string): unknown {
  try {
    return values.inspect(body);
  } catch {
    return body;
  }
}

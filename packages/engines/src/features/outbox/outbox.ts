import type { Backend } from '../../ports/backend.ts';
import type { OutboxEngine, OutboxStore } from '../../ports/outbox-store.ts';
import { Notifier } from '../../runtime/async/notifier.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import {
  checkAbove,
  checkFrom,
  checkFunction,
  checkJson,
  checkKnown,
  checkName,
  copyOf,
  type Names,
  warnOfIgnored,
} from '../../runtime/validation/arguments.ts';
import { Election } from '../lock/election.ts';
import { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { outsideAll } from '../lock/scopes.ts';
import type { Deliver, Message } from './delivery.ts';
import { RelayTerm } from './relay-term.ts';

const RELAY: Names<RelayOptions> = {
  sendMs: true,
  sendingMax: true,
  attemptsMax: true,
  delayMs: true,
  whenPoisoned: true,
  signal: true,
  pollMs: true,
  ttlMs: true,
};
const PARKED: Names<DeadLetterOptions> = { limit: true, timeoutMs: true };

export type { Deliver, Delivery, Message } from './delivery.ts';

/** Options of {@link Outbox.relay}. */
export interface RelayOptions {
  /** Timeout of one delivery, in milliseconds. Default 30,000. */
  readonly sendMs?: number;
  /** Maximum number of concurrent deliveries, each with a different key. Default 64. */
  readonly sendingMax?: number;
  /**
   * Number of failed attempts before a message is dead-lettered. Default 20, which takes about an hour, or 3 if the
   * attempts crash the process.
   */
  readonly attemptsMax?: number;
  /**
   * Returns the delay in milliseconds after a failed attempt, numbered from 1. By default it starts at about a second
   * and doubles up to about five minutes.
   */
  readonly delayMs?: (attempt: number) => number;
  /** Whether a dead letter blocks later messages with its key (`hold-key`) or not (`skip`). Default `hold-key`. */
  readonly whenPoisoned?: 'hold-key' | 'skip';
  /** Stops the relay after the deliveries in flight have finished. */
  readonly signal?: AbortSignal | undefined;
  /** Polling interval of an empty outbox, in milliseconds. Default 500. */
  readonly pollMs?: number;
  /** How long other instances wait before taking over from a crashed relay, in milliseconds. Default 10,000. */
  readonly ttlMs?: number;
}

/** Options of {@link Outbox.deadLetters}. */
export interface DeadLetterOptions {
  /** Maximum number of messages to return. Default 100. */
  readonly limit?: number;
  /** Timeout of the query, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
}

/** A message that could not be delivered. */
export interface DeadLetter<M = unknown> extends Message<M> {
  /** The id that its deliveries had. */
  readonly id: string;
  /** The error of the last attempt. */
  readonly why: string;
  /** Whether it blocks later messages with its key until `retry()` or `drop()` is called. */
  readonly holdsKey: boolean;
}

/** The transaction argument of {@link Outbox.send}: the driver's transaction, or undefined on `memory()`. */
export type TxOf<Tx> = [Tx] extends [never] ? undefined : Tx;

const bells = new WeakMap<Backend<never>, Notifier>();
/** Once for each engine. */
const warned = new WeakSet<object>();

/**
 * A transactional outbox. Messages are written in the application's transaction, and delivered only if it commits.
 * Create it with `shared.outbox()`.
 */
export class Outbox<Tx = never, M = unknown> {
  /** The name of the outbox. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #store: OutboxStore<Tx>;
  readonly #bells: Notifier;

  /** @internal */
  constructor(context: Context<Tx>, name: string) {
    this.name = checkName(name);
    this.#context = context;
    const { backend } = context;
    const { outboxes } = backend as OutboxEngine<Tx>;
    if (outboxes === undefined) {
      const message = `${backend.name} does not support outboxes, which need transactions: use the PostgreSQL or MySQL database that holds your data`;
      throw new EngineError('unsupported', message);
    }
    this.#store = outboxes;
    const key = backend as unknown as Backend<never>;
    this.#bells = bells.get(key) ?? new Notifier();
    bells.set(key, this.#bells);
  }

  /**
   * Writes messages in `tx`. Call it after the transaction's other writes, so that messages have the order of the
   * changes that they describe.
   */
  async send(tx: TxOf<Tx>, ...messages: readonly Message<M>[]): Promise<void> {
    const written = messages.map((message) => {
      if (Array.isArray(message)) throw invalid('send() does not take an array: call send(tx, ...messages)');
      const { key, body, ...surplus } = message ?? {};
      if (body !== undefined && Object.keys(surplus).length > 0 && !warned.has(this.#bells)) {
        warned.add(this.#bells);
        warnOfIgnored(surplus, 'a message has only key and body');
      }
      return { id: randomId(this.#context.env), key: checkName(key, 'key'), body: checkJson('body', body) };
    });
    if (written.length > 0) await this.#store.append(tx as Tx, this.name, written);
    else if (isMessage(tx)) throw invalid('send() needs the transaction first, then the message');
    // A relay in this process looks again soon, which is when the transaction has committed.
    this.#bells.ring(this.name);
  }

  /**
   * Delivers messages at least once. Call it in every instance; one of them is active at a time. Resolves when `signal`
   * aborts or the coordinator is closed, and rejects only on permanent errors.
   */
  async relay(deliver: Deliver<M>, options: RelayOptions = {}): Promise<void> {
    checkFunction('deliver', deliver);
    checkKnown('outbox.relay', options, RELAY);
    const { signal, ttlMs, pollMs = 500, ...rest } = copyOf(options, RELAY);
    checkAbove('pollMs', pollMs, 0);
    checkAbove('sendMs', rest.sendMs ?? 1, 0);
    for (const name of ['sendingMax', 'attemptsMax'] as const) checkFrom(name, rest[name] ?? 1, 1);
    if (rest.delayMs !== undefined) checkFunction('delayMs', rest.delayMs);
    if (![undefined, 'hold-key', 'skip'].includes(rest.whenPoisoned))
      throw invalid(`whenPoisoned must be 'hold-key' or 'skip', not ${shown(rest.whenPoisoned)}`);
    const { env, backend } = this.#context;
    const lock = new Lock(this.#context, `outbox/${this.name}`, ttlMs === undefined ? {} : { ttlMs });
    const own = { store: this.#store, outbox: this.name, bells: this.#bells };
    const runCallback = <T>(callback: () => Promise<T>): Promise<T> => this.#context.runCallback(callback);
    const parts = { ...own, env, runCallback, engine: backend.name, records: backend.records, deliver, pollMs };
    const serve = async (term: LockHandle<Tx>): Promise<void> => {
      for (let isOver = false; !isOver; ) isOver = await new RelayTerm(parts, rest, term).run();
    };
    try {
      await new Election(lock, env).run((term) => outsideAll(() => serve(term)), { signal });
    } catch (error) {
      const isClosed = error instanceof EngineError && error.code === 'closed';
      if (!isClosed && signal?.aborted !== true) throw error;
    }
  }

  /**
   * Lists the dead letters, oldest first. Messages requeued by `retry()` or `drop()` count as sent at that time. A body
   * that is not valid JSON, after a manual edit, is returned as a string.
   */
  async deadLetters(options: DeadLetterOptions = {}): Promise<readonly DeadLetter<M>[]> {
    checkKnown('outbox.deadLetters', options, PARKED);
    const { limit = 100, timeoutMs } = options;
    if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
    if (!Number.isSafeInteger(checkAbove('limit', limit, 0))) throw invalid(`limit must be an integer, not ${limit}`);
    const found = await this.#inTime(timeoutMs).parked(this.name, limit);
    return found.map((each) => ({ ...each, body: parsedOrText(each.body) as M }));
  }

  /** @deprecated Use {@link Outbox.deadLetters}. */
  parked(options?: DeadLetterOptions): Promise<readonly DeadLetter<M>[]> {
    return this.deadLetters(options);
  }

  /**
   * Requeues the dead letters of `key`, followed by the messages that they block. Returns the number of dead letters.
   */
  retry(key: string): Promise<number> {
    return this.#unpark(key, false);
  }

  /** Deletes the dead letters of `key` and unblocks the messages behind them. Returns the number of dead letters. */
  drop(key: string): Promise<number> {
    return this.#unpark(key, true);
  }

  async #unpark(key: string, drops: boolean): Promise<number> {
    checkName(key, 'key');
    const unpark = (): Promise<number> => this.#inTime().unpark(this.name, key, drops);
    const count = await this.#context.limiters
      .calls('outbox')
      .run(unpark, { what: `${key} of ${this.name}`, shedAfterMs: REQUEST_TIMEOUT_MS });
    this.#bells.ring(this.name);
    return count;
  }

  /** For questions; what is written in the caller's transaction takes its time. */
  #inTime(timeoutMs?: number): OutboxStore<never> {
    return withTimeouts(this.#context.env, this.#store as unknown as OutboxStore<never>, timeoutMs);
  }
}

/** Given without a transaction, it would not be sent, and nobody would know. */
function isMessage(tx: unknown): boolean {
  const { key, body } = (tx ?? {}) as Partial<Message>;
  return typeof key === 'string' && body !== undefined;
}

function parsedOrText(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return body;
  }
}

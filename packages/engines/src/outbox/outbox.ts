import {
  checkAbove,
  checkFrom,
  checkFunction,
  checkJson,
  checkKnown,
  checkName,
  copyOf,
  type Names,
  warnOfSurplus,
} from '../arguments.ts';
import { Bells } from '../bells.ts';
import { Calls } from '../calls.ts';
import { EngineError, invalid, shown } from '../engine-error.ts';
import { ANSWER_MS, inTime } from '../in-time.ts';
import { Election } from '../lock/election.ts';
import type { LockHandle } from '../lock/held.ts';
import { Lock, type Place } from '../lock/lock.ts';
import { outsideAll } from '../lock/scopes.ts';
import type { Backend } from '../ports.ts';
import { drawId } from '../world.ts';
import type { Deliver, Message } from './delivery.ts';
import type { OutboxEngine, OutboxStore } from './outbox-store.ts';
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

export interface RelayOptions {
  /** How long one delivery may take. Default 30,000. */
  readonly sendMs?: number;
  /** Deliveries at once, each of another key. Default 64. */
  readonly sendingMax?: number;
  /** How often a message is delivered in vain before it is parked. Default 20, which take about an hour; or 3 that end its process. */
  readonly attemptsMax?: number;
  /** How long to wait after attempt `attempt`, from 1. Default: a second, then about twice as long each time, to about five minutes. */
  readonly delayMs?: (attempt: number) => number;
  /** What is parked holds up the later messages of its key (`hold-key`), or nothing (`skip`). Default `hold-key`. */
  readonly whenPoisoned?: 'hold-key' | 'skip';
  /** Ends the relay, once what is being delivered has been. */
  readonly signal?: AbortSignal | undefined;
  /** How often an outbox that was empty is looked at. Default 500. */
  readonly pollMs?: number;
  /** How long others wait should this process vanish. Default 10,000. */
  readonly ttlMs?: number;
}

export interface DeadLetterOptions {
  /** At most so many. Default 100. */
  readonly limit?: number;
  /** How long the engine may take. Default 5,000. */
  readonly timeoutMs?: number;
}

/** A message that nobody took. */
export interface DeadLetter<M = unknown> extends Message<M> {
  readonly id: string;
  readonly why: string;
  /** Those behind it in its key wait for `retry` or `drop`. */
  readonly holdsKey: boolean;
}

/** A transaction of the application; undefined on an engine that has none, which is the one in memory. */
export type TxOf<Tx> = [Tx] extends [never] ? undefined : Tx;

const bells = new WeakMap<Backend<never>, Bells>();
/** Once for each engine. */
const warned = new WeakSet<object>();

/** Messages that are written in the application's own transaction and delivered once that has committed: neither without the other. */
export class Outbox<Tx = never, M = unknown> {
  readonly name: string;
  readonly #place: Place<Tx>;
  readonly #store: OutboxStore<Tx>;
  readonly #bells: Bells;

  constructor(place: Place<Tx>, name: string) {
    this.name = checkName(name);
    this.#place = place;
    const { engine } = place;
    const { outboxes } = engine as OutboxEngine<Tx>;
    if (outboxes === undefined) {
      const message = `${engine.name} has no transactions in which messages could be written: use the database that has what they speak of`;
      throw new EngineError('unsupported', message);
    }
    this.#store = outboxes;
    const key = engine as unknown as Backend<never>;
    this.#bells = bells.get(key) ?? new Bells();
    bells.set(key, this.#bells);
  }

  /** Writes messages in `tx`, to be called after all else that this writes: so their order is that of the changes. */
  async send(tx: TxOf<Tx>, ...messages: readonly Message<M>[]): Promise<void> {
    const written = messages.map((message) => {
      if (Array.isArray(message)) throw invalid('send takes no list: say send(tx, ...messages)');
      const { key, body, ...surplus } = message ?? {};
      if (body !== undefined && Object.keys(surplus).length > 0 && !warned.has(this.#bells)) {
        warned.add(this.#bells);
        warnOfSurplus(surplus, 'a message has only key and body');
      }
      return { id: drawId(this.#place.env), key: checkName(key, 'key'), body: checkJson('body', body) };
    });
    if (written.length > 0) await this.#store.append(tx as Tx, this.name, written);
    else if (isMessage(tx)) throw invalid('send must get the transaction first, then the message');
    // A relay in this process looks again soon, which is when the transaction has committed.
    this.#bells.ring(this.name);
  }

  /**
   * Delivers what is sent, at least once. One instance at a time does; call it in all of them. Ends when `signal` aborts or `close()` is called; rejects only with errors
   * that will not pass.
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
    const { env, engine } = this.#place;
    const lock = new Lock(this.#place, `outbox/${this.name}`, ttlMs === undefined ? {} : { ttlMs });
    const own = { store: this.#store, outbox: this.name, bells: this.#bells };
    const parts = { ...own, env, engine: engine.name, records: engine.records, deliver, pollMs };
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

  /** What nobody took, the oldest first; what `retry` or `drop` has let go on counts from then. A body that was edited into something that is no JSON comes as text. */
  async deadLetters(options: DeadLetterOptions = {}): Promise<readonly DeadLetter<M>[]> {
    checkKnown('outbox.deadLetters', options, PARKED);
    const { limit = 100, timeoutMs } = options;
    if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
    if (!Number.isSafeInteger(checkAbove('limit', limit, 0)))
      throw invalid(`limit must be a whole number, not ${limit}`);
    const found = await this.#inTime(timeoutMs).parked(this.name, limit);
    return found.map((each) => ({ ...each, body: parsedOrText(each.body) as M }));
  }

  /** @deprecated Use {@link Outbox.deadLetters}. */
  parked(options?: DeadLetterOptions): Promise<readonly DeadLetter<M>[]> {
    return this.deadLetters(options);
  }

  /** Delivers again what was parked of a key, and then what waits behind it. Gives how many were parked. */
  retry(key: string): Promise<number> {
    return this.#unpark(key, false);
  }

  /** Gives up what was parked of a key, and goes on with what waits behind it. Gives how many were parked. */
  drop(key: string): Promise<number> {
    return this.#unpark(key, true);
  }

  async #unpark(key: string, drops: boolean): Promise<number> {
    checkName(key, 'key');
    const unpark = (): Promise<number> => this.#inTime().unpark(this.name, key, drops);
    const count = await Calls.at(this.#place, 'outbox').run(`${key} of ${this.name}`, ANSWER_MS, unpark);
    this.#bells.ring(this.name);
    return count;
  }

  /** For questions; what is written in the caller's transaction takes its time. */
  #inTime(timeoutMs?: number): OutboxStore<never> {
    return inTime(this.#place.env, this.#store as unknown as OutboxStore<never>, timeoutMs);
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

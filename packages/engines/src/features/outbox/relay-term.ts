/** Drives an `OutboxRelay` over the store of an engine for as long as one instance has the office. */

import { Instant, OwnContext, reasonOf } from '@quorate/patterns/base';
import {
  OutboxRelay,
  type OutboxRelayEffect,
  type OutboxRelayInput,
  type OutboxRelayOptions,
} from '@quorate/patterns/transactions';
import type { NumberedMessage, OutboxStore } from '../../ports/outbox-store.ts';
import { cutAt } from '../../ports/outbox-store.ts';
import type { Notifier } from '../../runtime/async/notifier.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { backoffSeconds } from '../../runtime/async/retry.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isPermanent, requestedDelayMs } from '../../runtime/errors/classify.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { awaitAll, warnIfUnfinished } from '../../runtime/validation/results.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { Deliver, Delivery } from './delivery.ts';
import { EarlyDeaths } from './early-deaths.ts';
import { rejectFailedResponse } from './failed-response.ts';
import { FailureWarnings } from './failure-warnings.ts';
import { ReadSize } from './read-size.ts';
import type { NotePlace } from './relay-note.ts';
import { STORE_TIMEOUT_MS, StoreQuestions } from './store-questions.ts';

export interface RelayParts<Tx, M> extends NotePlace {
  /** Its name. */
  readonly engine: string;
  runCallback<T>(callback: () => Promise<T>): Promise<T>;
  readonly store: OutboxStore<Tx>;
  /** Ring when something was sent in this process. */
  readonly bells: Notifier;
  readonly deliver: Deliver<M>;
  readonly pollMs: number;
}

const DELIVER = new Operation('outbox.deliver');

/** Read and not settled. */
const AHEAD_MAX = 5000;
/** The same in characters. */
const AHEAD_SIZE = { max: 32_000_000, of: ({ body }: NumberedMessage): number => body.length };
/** In one statement. */
const KEYS_MAX = 1000;
/** After something has been sent here, its transaction is soon committed. */
const SOON_MS = 20;
const AGAIN_MS = 1000;
/** Between two looks back, in times of `pollMs`. */
const LOOK_BACK_POLLS = 20;

const SEND_MS = 30_000;
/** Together: a receiver may be away for an hour. */
const ATTEMPTS_MAX = 20;
const PAUSE_MAX_MS = 300_000;
/** Attempts that end their process, where `attemptsMax` is not given. */
const DEATHS_MAX = 3;

type Delay = (attempt: number) => number;

/** That of the application may give no time, or fail, which must not keep its messages from going out. A time that is over means at once. */
function pauseOf(outbox: string, delayMs: Delay, defaultDelayMs: Delay): Delay {
  return (attempt) => {
    let why = 'it must return a number';
    try {
      const ms = delayMs(attempt);
      if (ms >= Number.NEGATIVE_INFINITY) return Math.min(Math.max(ms, 0), Number.MAX_SAFE_INTEGER);
    } catch (error) {
      why = reasonOf(error);
    }
    const message = `delayMs of outbox ${outbox} failed, so the default delay is used: ${why}`;
    globalThis.process?.emitWarning?.(message, { code: 'QUORATE_OUTBOX' });
    return defaultDelayMs(attempt);
  };
}

/** One that was spoilt by hand gets no better by waiting. */
function bodyOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw invalid('the message body is not valid JSON: fix the row, then call retry()');
  }
}

/** A receiver's mistake must not keep its key waiting for longer. */
const ASKED_PAUSE_MAX_MS = 3_600_000;

type Effect<Kind> = OutboxRelayEffect<NumberedMessage> & { readonly kind: Kind };

export class RelayTerm<Tx, M> {
  readonly #parts: RelayParts<Tx, M>;
  readonly #term: LockHandle<Tx>;
  readonly #questions: StoreQuestions;
  readonly #deaths: EarlyDeaths<Tx>;
  readonly #warnings: FailureWarnings;
  readonly #sendMs: number;
  readonly #kernel: OutboxRelay<NumberedMessage>;
  /** Being delivered. */
  readonly #sending = new Set<AbortController>();
  /** Not removed yet. */
  readonly #delivered: NumberedMessage[] = [];
  /** Reads and parks, one after the other: what is read must know what is parked. */
  #asking: Promise<unknown> = Promise.resolve();
  /** Parks join that line one at a time: else a read would wait for thousands. */
  #parking: Promise<void> = Promise.resolve();
  /** Their positions. The kernel asks anew when it has waited for too long. */
  readonly #toPark = new Set<number>();
  /** Timers fire in the asynchronous context of whoever has set one before, with his locks and his tenant. */
  readonly #context = new OwnContext();
  readonly #readSize = new ReadSize();
  #removing: Promise<void> | undefined;
  #timer: Disposable | undefined;
  #poll: Disposable | undefined;
  #pauseMs = SOON_MS;
  #readTo = 0;
  #deliveries = 0;
  #isStopping = false;
  #isAstray = false;
  #settle: () => void = () => {};
  #fail: (error: unknown) => void = () => {};

  constructor(parts: RelayParts<Tx, M>, options: Partial<OutboxRelayOptions>, term: LockHandle<Tx>) {
    this.#parts = parts;
    this.#term = term;
    this.#questions = new StoreQuestions(parts.env, parts.outbox, term.signal);
    const defaultDelayMs: Delay = (attempt) => backoffSeconds(parts.env, attempt, PAUSE_MAX_MS);
    const { sendMs = SEND_MS, attemptsMax = ATTEMPTS_MAX, delayMs = defaultDelayMs, ...sleepUnlessAborted } = options;
    this.#sendMs = sendMs;
    this.#warnings = new FailureWarnings(parts.env, parts.outbox);
    this.#deaths = new EarlyDeaths(parts, term, {
      sendMs,
      deathsMax: options.attemptsMax ?? DEATHS_MAX,
      onSuspicion: (deaths) => this.#warnings.suspects(deaths),
    });
    const own = {
      sendMs,
      readMs: 3 * STORE_TIMEOUT_MS,
      timesSends: false,
      attemptsMax,
      delayMs: pauseOf(parts.outbox, delayMs, defaultDelayMs),
      aheadMax: AHEAD_MAX,
      aheadSize: AHEAD_SIZE,
      acknowledges: 'each',
      keysMax: parts.store.readOf === undefined ? 1 : KEYS_MAX,
    } as const;
    this.#kernel = new OutboxRelay({ ...sleepUnlessAborted, ...own });
  }

  /** Until the office is lost, or this instance is to leave it: then what is being delivered is waited for. False when another term has to read all anew. */
  async run(): Promise<boolean> {
    const { signal } = this.#term;
    const over = new AbortController();
    const ended = new Promise<void>((resolve, reject) => {
      this.#settle = resolve;
      this.#fail = reject;
    });
    const stop = (): void => this.#stop(signal.reason);
    signal.addEventListener('abort', stop, { once: true });
    // Also when it is taken away while deliveries are waited for.
    this.#term.onEnded(this.#settle);
    void this.#listen(over.signal);
    void this.#lookBack(over.signal);
    try {
      if (signal.aborted) return true;
      this.#step({ kind: 'start', acknowledgedTo: 0 });
      await ended;
    } finally {
      this.#isStopping = true;
      signal.removeEventListener('abort', stop);
      over.abort();
      this.#timer?.[Symbol.dispose]();
      this.#poll?.[Symbol.dispose]();
      for (const each of this.#sending) each.abort(signal.reason);
      await this.#deaths.end();
    }
    await this.#removing;
    // The next term has the same lease, which would let this one park what that delivers.
    if (this.#isAstray) await this.#asking;
    return !this.#isAstray;
  }

  #stop(reason: unknown): void {
    this.#isStopping = true;
    const isLost = reason instanceof EngineError && reason.code === 'lease-lost';
    // At once: the lease may be gone before deliveries have ended, and an orderly end is no death.
    if (!isLost) void this.#deaths.end();
    // Another instance sends it already.
    if (isLost || this.#sending.size === 0) this.#settle();
  }

  /** What is stored is not what this term has read. */
  #giveUp(): void {
    this.#isAstray = true;
    this.#stop(undefined);
  }

  /** `message`: the one that an answer is about. */
  #step(input: OutboxRelayInput<NumberedMessage>, message?: NumberedMessage): void {
    const out: OutboxRelayEffect<NumberedMessage>[] = [];
    const { env } = this.#parts;
    this.#kernel.step(input, env.clock.monotonic(), out);
    if (input.kind === 'failed' && !this.#isStopping) this.#warnings.failed(input.attempt ?? 0, input.why);
    for (const effect of out) this.#carryOut(effect, message);
    this.#timer?.[Symbol.dispose]();
    const { deadline } = this.#kernel;
    this.#timer = this.#isStopping || deadline === undefined ? undefined : env.timers.at(deadline, this.#tick);
  }

  readonly #tick = (): void => this.#step({ kind: 'tick' });

  #carryOut(effect: OutboxRelayEffect<NumberedMessage>, message: NumberedMessage | undefined): void {
    if (effect.kind === 'acknowledge') {
      this.#deliveries += 1;
      this.#warnings.delivered();
      this.#delivered.push(message!);
      this.#removing ??= this.#remove();
      return;
    }
    if (this.#isStopping) return;
    if (effect.kind === 'read') this.#read(effect).catch(this.#fail);
    else if (effect.kind === 'send') this.#sendInTurn(effect).catch(this.#fail);
    else this.#parkInTurn(effect, message?.position === effect.position ? message.key : undefined);
  }

  #parkInTurn(effect: Effect<'park'>, key: string | undefined): void {
    if (this.#toPark.has(effect.position)) return;
    this.#toPark.add(effect.position);
    const park = (): Promise<void> => this.#park(effect, key).finally(() => this.#toPark.delete(effect.position));
    this.#parking = (this.#toPark.size === 1 ? park() : this.#parking.then(park)).catch(this.#fail);
  }

  async #read(effect: Effect<'read'>): Promise<void> {
    const { env, pollMs } = this.#parts;
    const { id, key, keys } = effect;
    const found = await this.#inTurn(() => this.#fetch(effect));
    if (this.#isStopping) return;
    // No answer is not an empty one.
    if (found === undefined) {
      await sleepUnlessAborted(env, pollMs, this.#term.signal);
      return this.#step({ kind: 'unread', id });
    }
    this.#readTo = Math.max(this.#readTo, found.at(-1)?.position ?? 0);
    const entries = found.map((message) => {
      const { position } = message;
      return { position, id: position, key: message.key, message };
    });
    if (entries.length > 0) this.#pauseMs = SOON_MS;
    else if (key === undefined && keys === undefined) this.#pollLater();
    this.#step({ kind: 'entries', entries, id, isCut: found.at(-1)?.isLastThatFits === true });
  }

  async #fetch({ after, limit, key, keys }: Effect<'read'>): Promise<readonly NumberedMessage[] | undefined> {
    const { env, store, outbox } = this.#parts;
    const [size, since] = [this.#readSize, env.clock.monotonic()];
    const rows = Math.min(limit, size.rows);
    const wanted = key === undefined ? keys : [key];
    const found = await this.#ask(wanted === undefined ? 'reading' : 'reading keys of', () =>
      wanted === undefined || store.readOf === undefined
        ? store.read(outbox, after, rows, this.#term, key, this.#readTo, size.bytes)
        : store.readOf(outbox, after, rows, wanted, size.bytes),
    );
    if (found === undefined) size.failed();
    else size.answered(found, env.clock.monotonic() - since);
    return found && cutAt(found, rows);
  }

  /** Until it is answered, and nothing is read meanwhile: the message may be parked already, and its key may have been let go on under other positions. */
  async #park({ position, holdsKey, why }: Effect<'park'>, key: string | undefined): Promise<void> {
    const { env, store, outbox, pollMs } = this.#parts;
    const park = (): Promise<boolean | undefined> =>
      this.#ask('dead-lettering in', async () => {
        // All that is left of a held key is numbered anew when that goes on, and a receiver would take these for new ones.
        const before = holdsKey ? this.#delivered.filter((each) => key === undefined || each.key === key) : [];
        if (before.length > 0) await this.#delete(before);
        return (await store.park(outbox, position, holdsKey, why, this.#term)) !== false;
      });
    await this.#inTurn(async () => {
      if (this.#isAstray || this.#term.hasEnded) return;
      let isFound = await park();
      for (; isFound === undefined && !this.#isStopping; isFound = await park())
        await sleepUnlessAborted(env, pollMs, this.#term.signal);
      if (isFound === true) this.#warnings.parked(why);
      if (this.#isStopping) return;
      if (isFound === true || !holdsKey) return this.#step({ kind: 'parked', position, isDone: true });
      // A former relay or an operator has removed it: nothing holds those behind it, which this one has read past.
      this.#giveUp();
    });
  }

  /** Messages turn up behind a relay when a failover brings them back, or when somebody deletes the parked row that held them. */
  async #lookBack(over: AbortSignal): Promise<void> {
    const { env, pollMs } = this.#parts;
    for (;;) {
      await sleepUnlessAborted(env, LOOK_BACK_POLLS * Math.max(pollMs, SOON_MS), over);
      if (this.#isStopping) return;
      const passed = await this.#oldestIfPassed();
      // The first answer may have crossed its removal.
      if (passed !== undefined && passed === (await this.#oldestIfPassed())) return this.#giveUp();
    }
  }

  /** The id of the oldest message that waits, unless this term takes care of it. */
  #oldestIfPassed(): Promise<string | undefined> {
    const { store, outbox } = this.#parts;
    return this.#inTurn(async () => {
      if (this.#isStopping) return undefined;
      const found = await this.#ask('reading', () => store.read(outbox, 0, 1, this.#term, undefined, this.#readTo));
      const oldest = found?.[0];
      if (oldest === undefined || !this.#kernel.hasPassed(oldest)) return undefined;
      return this.#delivered.some(({ id }) => id === oldest.id) ? undefined : oldest.id;
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#asking.then(work);
    this.#asking = done.catch(() => {});
    return done;
  }

  /** Undefined when there was no answer that could be used; what will not pass ends the relay. */
  async #ask<T>(what: string, call: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.#questions.ask(what, call);
    } catch (error) {
      const { retryable = false, code = undefined } = error instanceof EngineError ? error : {};
      if (code === 'mismatch') this.#giveUp();
      // The lease itself says when it is lost.
      else if (!retryable && code !== 'lease-lost') this.#fail(error);
      return undefined;
    }
  }

  #sendInTurn(effect: Effect<'send'>): Promise<unknown> {
    const { position, message } = effect.entry;
    return this.#deaths.admit({
      name: `${position} ${message.id}`,
      send: () => this.#context.run(() => this.#parts.runCallback(() => this.#send(effect))),
      park: (why) => this.#step({ kind: 'failed', position, isPoison: true, why, attempt: effect.attempt }, message),
    });
  }

  /** Gives whether it was taken. */
  async #send({ entry, attempt }: Effect<'send'>): Promise<boolean> {
    // It may have waited behind others.
    this.#term.checkExpiry();
    if (this.#isStopping) return false;
    const { env } = this.#parts;
    const { position, message } = entry;
    const { id, key, body } = message;
    const controller = new AbortController();
    this.#sending.add(controller);
    const deliveries = this.#deliveries;
    const timer = env.timers.at(Instant.add(env.clock.monotonic(), this.#sendMs), () => {
      controller.abort(new EngineError('timed-out', `message ${id} was not delivered within ${this.#sendMs} ms`));
      if (this.#deliveries > deliveries && this.#sending.size > 1)
        this.#warnings.overtaken(this.#sendMs, this.#sending.size);
      // Whether it ends or not.
      this.#step({ kind: 'failed', position, isPoison: false, why: 'the delivery timed out', attempt }, message);
      this.#leave(controller);
    });
    let answer: OutboxRelayInput<NumberedMessage> = { kind: 'delivered', position };
    try {
      await this.#deliver({ id, key, body: bodyOf(body) as M, position, attempt, signal: controller.signal });
    } catch (error) {
      const why = reasonOf(error);
      answer = {
        kind: 'failed',
        position,
        isPoison: isPermanent(error),
        why,
        attempt,
        retryAfterMs: requestedDelayMs(error, ASKED_PAUSE_MAX_MS),
      };
    }
    timer[Symbol.dispose]();
    this.#step(answer, message);
    this.#leave(controller);
    return answer.kind === 'delivered';
  }

  async #deliver(delivery: Delivery<M>): Promise<void> {
    const { engine, env, outbox, deliver } = this.#parts;
    const { id, key, attempt, signal } = delivery;
    const send = async (): Promise<unknown> => rejectFailedResponse(env, await awaitAll(await deliver(delivery)));
    let delivered: Promise<unknown> | undefined;
    const begin = (): Promise<unknown> => {
      delivered = send();
      // For who watches, one that is given up has failed, whether or not it ever ends.
      return orAborted(delivered, signal);
    };
    if (DELIVER.isObserved) DELIVER.trace({ engine, name: outbox, id, key, attempt }, begin).catch(() => {});
    warnIfUnfinished('the delivery of a message', await (delivered ?? send()));
  }

  #leave(controller: AbortController): void {
    this.#sending.delete(controller);
    if (this.#isStopping && this.#sending.size === 0) this.#settle();
  }

  /** All that were delivered meanwhile in one statement. Should it be in vain, they come again. */
  async #remove(): Promise<void> {
    const { env } = this.#parts;
    await undefined;
    while (this.#delivered.length > 0) {
      const messages = [...this.#delivered];
      try {
        await this.#questions.ask('deleting from', () => this.#delete(messages));
        this.#delivered.splice(0, messages.length);
      } catch (error) {
        // Else all would be delivered again by whoever takes over, and nobody would know why.
        const passes = error instanceof EngineError && error.retryable;
        if (!passes) this.#fail(error);
        if (!passes || this.#isStopping) break;
        await new Promise<void>((resolve) => {
          env.timers.at(Instant.add(env.clock.monotonic(), AGAIN_MS), resolve);
        });
      }
    }
    this.#removing = undefined;
  }

  #delete(messages: readonly NumberedMessage[]): Promise<void> {
    const [positions, ids] = [messages.map(({ position }) => position), messages.map(({ id }) => id)];
    return this.#parts.store.remove(this.#parts.outbox, positions, ids);
  }

  async #listen(signal: AbortSignal): Promise<void> {
    for await (const _ of this.#parts.bells.listen(this.#parts.outbox, signal)) {
      this.#pauseMs = SOON_MS;
      if (this.#poll !== undefined) this.#pollLater();
    }
  }

  #pollLater(): void {
    const { env, pollMs } = this.#parts;
    this.#poll?.[Symbol.dispose]();
    const pauseMs = Math.min(this.#pauseMs, pollMs);
    this.#pauseMs = Math.min(2 * pauseMs, pollMs);
    this.#poll = env.timers.at(Instant.add(env.clock.monotonic(), pauseMs), () => {
      this.#poll = undefined;
      this.#step({ kind: 'stored' });
    });
  }
}

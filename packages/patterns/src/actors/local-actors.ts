/**
 * An in-process actor runtime. It drives `TurnScheduler`, `Asks`, `WaitForGraph` and `RestartIntensity` with the given
 * clock and timers. Handlers may be async; an actor handles its next message after the promise settles.
 *
 * Steps are queued, so they never nest, and one timer serves the earliest deadline. After `turnsPerTick` turns the
 * runtime yields to the event loop, so that a flood of messages cannot starve other work.
 *
 * A handler runs in the sender's async context (`AsyncLocalStorage`), even if the message had to wait.
 */
import { assert, Instant } from '../base/index.ts';
import { captureResume, type Resume } from '../resilience/async-context.ts';
import type { Time } from '../resilience/world.ts';
import { ActorError, deadlockError, errorOfFailure, errorOfRejection, NOT_APPLIED, UNKNOWN } from './actor-error.ts';
import { type AskEffect, type AskInput, Asks } from './asks.ts';
import type { CallChain } from './call-chain.ts';
import { Deque } from './deque.ts';
import { RestartIntensity, type RestartIntensityOptions } from './supervision/restart-intensity.ts';
import type { ActorOptions, Rejection, TurnEffect, TurnInput, TurnSchedulerOptions } from './turn-types.ts';
import { TurnScheduler } from './turns.ts';
import { type Probe, type WaitForEffect, WaitForGraph, type WaitForInput } from './wait-for-graph.ts';

export interface LocalActorsOptions extends TurnSchedulerOptions {
  /** The timeout of an ask that does not set its own. Default 30,000. */
  readonly timeoutMs?: number;
  /** How long an ask waits before deadlock detection starts. Default 1,000. */
  readonly probeAfterMs?: number;
  /** Restart limit per actor. An actor that exceeds it is stopped. */
  readonly intensity?: RestartIntensityOptions;
  /**
   * Decides what happens when a handler throws or cannot be recreated. Default: restart. If this callback throws, the
   * actor is stopped.
   */
  readonly onFailure?: (actor: string, error: unknown) => 'resume' | 'restart' | 'stop';
  /** Called when a message sent with `tell` is rejected. */
  readonly onDeadLetter?: (actor: string, message: unknown, rejection: Rejection) => void;
}

/** The context passed to a handler. Asks made through it inherit the handler's deadline. */
export interface ActorContext<M, R> {
  readonly self: string;
  readonly deadline: Instant | undefined;
  tell(actor: string, message: M, priority?: number): void;
  ask(actor: string, message: M, timeoutMs?: number): Promise<R>;
  /** Defers the current message until the next `unstash`. The handler's return value is ignored. */
  stash(): void;
  unstash(): void;
}

export type Handler<M, R> = (message: M, context: ActorContext<M, R>) => R | PromiseLike<R>;

interface Envelope<M> {
  readonly message: M;
  /** The id of the ask, or undefined for a tell. */
  ask: number | undefined;
  hasBegun: boolean;
  /** Restores the sender's async context. Set only if the message had to wait. */
  begin: Resume<Begun<M>> | undefined;
}

interface PendingAsk<M, R> {
  readonly envelope: Envelope<M>;
  /** The calling turn, or undefined if the ask came from outside an actor. */
  readonly turn: number | undefined;
  readonly resolve: (reply: R) => void;
  readonly reject: (error: ActorError) => void;
  /** The specific cause of the failure, if known. */
  because: ActorError | undefined;
  id: number;
}

/** An ask in flight. */
interface Asked<M, R> {
  readonly pendingAsk: PendingAsk<M, R>;
  readonly actor: string;
  readonly chain: CallChain;
  /** The turn that handles it, once there is one. */
  turn: number | undefined;
}

interface Actor<M, R> {
  readonly create: () => Handler<M, R>;
  readonly intensity: RestartIntensity;
  handler: Handler<M, R>;
}

type Begun<M> = TurnEffect<Envelope<M>> & { readonly kind: 'turn' };
type Ask<M, R> = AskInput<M, R, PendingAsk<M, R>>;

const NO_CALLS: CallChain = [];
const NOTHING = (): void => {};

/** An in-process actor runtime with supervision and deadlock detection. */
export class LocalActors<M, R> implements Disposable {
  readonly #time: Time;
  readonly #options: LocalActorsOptions;
  readonly #turns: TurnScheduler<Envelope<M>>;
  readonly #asks: Asks<M, R, PendingAsk<M, R>>;
  readonly #graph: WaitForGraph;
  readonly #actors = new Map<string, Actor<M, R>>();
  readonly #asked = new Map<number, Asked<M, R>>();
  /** Queued steps. Each is short and may queue others. */
  readonly #work: Deque<(now: Instant) => void> = new Deque();
  /** Messages sent with `tell` since the work loop started. All belong to the async context that started it. */
  #told: Envelope<M>[] = [];
  #isWorking = false;
  #isClosed = false;
  #timer: Disposable | undefined;
  #armedFor: number = Number.POSITIVE_INFINITY;

  constructor(time: Time, options: LocalActorsOptions) {
    this.#time = time;
    this.#options = options;
    this.#turns = new TurnScheduler(options);
    this.#asks = new Asks();
    this.#graph = new WaitForGraph({ scheduler: options.name, probeAfterMs: options.probeAfterMs ?? 1_000 });
  }

  /** Number of replies that arrived after their ask had completed. */
  get lateAnswers(): number {
    return this.#asks.counts.late;
  }

  /**
   * Creates an actor, which must not already exist. `create` returns a handler with fresh state, and is called again on
   * each restart. If `actorsMax` is reached, the actor is not created.
   */
  spawn(actor: string, create: () => Handler<M, R>, options: ActorOptions = {}): void {
    assert(!this.#actors.has(actor), `actor ${actor} exists already`);
    const intensity = new RestartIntensity(this.#options.intensity);
    this.#actors.set(actor, { create, intensity, handler: create() });
    this.#turn({ kind: 'spawn', actor, options });
  }

  has(actor: string): boolean {
    return this.#actors.has(actor);
  }

  /** Sends a message without waiting for a reply. A rejected message goes to `onDeadLetter`. */
  tell(actor: string, message: M, priority: number = 0): void {
    const envelope = envelopeOf(message);
    this.#told.push(envelope);
    this.#turn({ kind: 'tell', actor, message: envelope, priority });
  }

  /** Sends a message and resolves with the reply. Rejects with `ActorError`. */
  ask(actor: string, message: M, timeoutMs?: number): Promise<R> {
    return this.#ask(actor, message, timeoutMs, undefined, NO_CALLS);
  }

  /** Stops the actor after its current turns finish. Queued messages are rejected. */
  stop(actor: string): void {
    this.#turn({ kind: 'stop', actor });
  }

  /** Rejects all pending asks. Running handlers continue, but their results are ignored. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    for (const { pendingAsk } of [...this.#asked.values()])
      this.#settle(pendingAsk, () => pendingAsk.reject(new ActorError('closed', 'the actors were closed', UNKNOWN)));
  }

  #ask(
    actor: string,
    message: M,
    timeoutMs: number = this.#options.timeoutMs ?? 30_000,
    asker: Begun<M> | undefined,
    chain: CallChain,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return reject(new ActorError('closed', 'the actors are closed', NOT_APPLIED));
      const envelope = envelopeOf(message);
      const tag: PendingAsk<M, R> = { envelope, turn: asker?.turn, resolve, reject, because: undefined, id: 0 };
      const input: Ask<M, R> = { kind: 'ask', to: actor, message, tag, timeoutMs, callerDeadline: asker?.deadline };
      this.#do((now) => this.#stepAsks(input, now, chain, asker?.actor));
      if (!envelope.hasBegun) envelope.begin = captureResume(this.#begin);
    });
  }

  readonly #begin = (begun: Begun<M>): void => this.#do(() => this.#handle(begun));

  #turn(input: TurnInput<Envelope<M>>): void {
    this.#do((now) => {
      const out: TurnEffect<Envelope<M>>[] = [];
      this.#turns.step(input, now, out);
      for (const effect of out) this.#carryTurn(effect);
    });
  }

  #carryTurn(effect: TurnEffect<Envelope<M>>): void {
    if (effect.kind === 'turn') {
      const { begin } = effect.message;
      if (begin === undefined) this.#begin(effect);
      else begin(effect);
    }
    if (effect.kind === 'rejected') this.#rejected(effect.actor, effect.message, effect.rejection);
    else if (effect.kind === 'stopped' || effect.kind === 'not-spawned') this.#actors.delete(effect.actor);
  }

  #rejected(actor: string, { message, ask }: Envelope<M>, rejection: Rejection): void {
    if (ask === undefined) return this.#options.onDeadLetter?.(actor, message, rejection);
    const asked = this.#asked.get(ask);
    if (asked !== undefined) asked.pendingAsk.because = errorOfRejection(actor, rejection);
    this.#do((now) => this.#stepAsks({ kind: 'refused', id: ask, why: rejection.why }, now));
  }

  #handle(begun: Begun<M>): void {
    const { turn, actor, message: envelope } = begun;
    envelope.hasBegun = true;
    const asked = envelope.ask === undefined ? undefined : this.#asked.get(envelope.ask);
    if (asked !== undefined) asked.turn = turn;
    const context = new TurnContext(begun, this.#calls);
    const over = (reply: R): void => this.#over(turn, envelope, reply, context.isStashed);
    const failed = (error: unknown): void => this.#failed(turn, actor, envelope, error);
    try {
      const reply = this.#actors.get(actor)!.handler(envelope.message, context);
      if (!isPromiseLike(reply)) return over(reply);
      this.#turn({ kind: 'waits', turn });
      // Wrap the thenable, whose own `then` may call back twice or yield another promise.
      Promise.resolve(reply).then(over, failed);
    } catch (error) {
      failed(error);
    }
  }

  readonly #calls: Calls<M, R> = {
    tell: (actor, message, priority) => this.tell(actor, message, priority),
    ask: (begun, actor, message, timeoutMs) => this.#ask(actor, message, timeoutMs, begun, begun.chain),
    unstash: (actor) => this.#turn({ kind: 'unstash', actor }),
  };

  #over(turn: number, envelope: Envelope<M>, reply: R, isStashed: boolean): void {
    const { ask } = envelope;
    if (isStashed) envelope.begin = captureResume(this.#begin);
    this.#turn({ kind: isStashed ? 'stash' : 'finished', turn });
    if (ask !== undefined && !isStashed) this.#do((now) => this.#stepAsks({ kind: 'reply', id: ask, reply }, now));
  }

  #failed(turn: number, actor: string, { ask }: Envelope<M>, error: unknown): void {
    this.#turn({ kind: 'failed', turn });
    if (ask !== undefined) {
      const asked = this.#asked.get(ask);
      if (asked !== undefined)
        asked.pendingAsk.because = new ActorError('failed', `${actor} failed`, { outcome: 'unknown', cause: error });
      this.#do((now) => this.#stepAsks({ kind: 'refused', id: ask, why: 'failed' }, now));
    }
    this.#do((now) => this.#supervise(actor, error, now));
  }

  #supervise(id: string, error: unknown, now: Instant): void {
    const actor = this.#actors.get(id);
    if (actor === undefined) return;
    let directive: 'resume' | 'restart' | 'stop' = 'stop';
    try {
      directive = this.#options.onFailure?.(id, error) ?? 'restart';
    } finally {
      // Apply a directive even if `onFailure` throws, or the actor would stay suspended forever.
      if (directive === 'stop' || (directive === 'restart' && !actor.intensity.add(now))) this.stop(id);
      else if (directive === 'resume' || this.#restart(id, actor, now)) this.#turn({ kind: 'resume', actor: id });
    }
  }

  /** Recreates the handler. If that throws, supervises it as another failure and returns false. */
  #restart(id: string, actor: Actor<M, R>, now: Instant): boolean {
    try {
      actor.handler = actor.create();
      return true;
    } catch (problem) {
      this.#supervise(id, problem, now);
      return false;
    }
  }

  #stepAsks(input: Ask<M, R>, now: Instant, chain: CallChain = NO_CALLS, asker: string = ''): void {
    const out: AskEffect<M, R, PendingAsk<M, R>>[] = [];
    this.#asks.step(input, now, out);
    for (const effect of out) {
      switch (effect.kind) {
        case 'send':
          this.#send(effect, (input as Ask<M, R> & { kind: 'ask' }).tag, chain, asker);
          break;
        case 'answered':
          this.#settle(effect.tag, () => effect.tag.resolve(effect.reply));
          break;
        case 'failed':
          this.#settle(effect.tag, () => effect.tag.reject(effect.tag.because ?? errorOfFailure(effect.failure)));
      }
    }
  }

  #send(
    effect: AskEffect<M, R, PendingAsk<M, R>> & { kind: 'send' },
    pendingAsk: PendingAsk<M, R>,
    chain: CallChain,
    asker: string,
  ): void {
    const { id, to: actor, deadline } = effect;
    const { envelope } = pendingAsk;
    pendingAsk.id = id;
    envelope.ask = id;
    this.#asked.set(id, { pendingAsk, actor, chain, turn: undefined });
    this.#turn({ kind: 'tell', actor, message: envelope, chain, deadline });
    const { turn } = pendingAsk;
    if (turn !== undefined)
      this.#stepGraph({ kind: 'asked', turn, actor: asker, request: `${id}`, to: this.#options.name });
  }

  #settle(pendingAsk: PendingAsk<M, R>, how: () => void): void {
    this.#asked.delete(pendingAsk.id);
    if (pendingAsk.turn !== undefined) this.#stepGraph({ kind: 'settled', request: `${pendingAsk.id}` });
    how();
  }

  #stepGraph(input: WaitForInput): void {
    this.#do((now) => {
      const out: WaitForEffect[] = [];
      this.#graph.step(input, now, out);
      for (const effect of out) {
        if (effect.kind === 'send') this.#do(() => this.#probe(effect.probe));
        else this.#deadlock(Number(effect.request), effect.circle);
      }
    });
  }

  /** Handles a probe that has reached the target of a request. */
  #probe(probe: Probe): void {
    const asked = this.#asked.get(Number(probe.request));
    if (asked === undefined) return;
    const blockers = asked.turn === undefined ? this.#turns.blockers(asked.actor, asked.chain) : [asked.turn];
    this.#stepGraph({ kind: 'probe', probe, blockers });
  }

  #deadlock(id: number, circle: readonly string[]): void {
    const asked = this.#asked.get(id);
    if (asked === undefined) return;
    // The message may still be in a mailbox and be handled once the cycle is broken, so the outcome is unknown.
    asked.pendingAsk.because = deadlockError(circle, 'unknown');
    this.#do((now) => this.#stepAsks({ kind: 'cancel', id }, now));
  }

  #do(step: (now: Instant) => void): void {
    if (this.#isClosed) return;
    this.#work.push(step);
    if (this.#isWorking) return;
    this.#isWorking = true;
    try {
      while (this.#work.size > 0) this.#work.shift()(this.#time.clock.monotonic());
    } finally {
      this.#isWorking = false;
      // Work remains only if a user callback threw. Continue with the queued steps.
      if (this.#work.size > 0) this.#do(NOTHING);
      else this.#rest();
    }
  }

  #rest(): void {
    if (this.#told.length > 0) {
      for (const envelope of this.#told) if (!envelope.hasBegun) envelope.begin = captureResume(this.#begin);
      this.#told = [];
    }
    this.#arm();
  }

  #arm(): void {
    const { deadline: turns = NEVER } = this.#turns;
    const { deadline: asks = NEVER } = this.#asks;
    const { deadline: graph = NEVER } = this.#graph;
    const due = Math.min(turns, asks, graph);
    // An early timer is harmless, but cancel it when nothing is pending, or it would keep the process alive.
    if (due >= this.#armedFor && due !== NEVER) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#armedFor = due;
    if (due === NEVER) return;
    this.#timer = this.#time.timers.at(Instant.of(due), () => {
      this.#armedFor = NEVER;
      this.#stepGraph({ kind: 'tick' });
      this.#do((now) => this.#stepAsks({ kind: 'tick' }, now));
      this.#turn({ kind: 'tick' });
    });
  }
}

interface Calls<M, R> {
  tell(actor: string, message: M, priority?: number): void;
  ask(begun: Begun<M>, actor: string, message: M, timeoutMs: number | undefined): Promise<R>;
  unstash(actor: string): void;
}

class TurnContext<M, R> implements ActorContext<M, R> {
  readonly #begun: Begun<M>;
  readonly #calls: Calls<M, R>;
  isStashed = false;

  constructor(begun: Begun<M>, calls: Calls<M, R>) {
    this.#begun = begun;
    this.#calls = calls;
  }

  get self(): string {
    return this.#begun.actor;
  }

  get deadline(): Instant | undefined {
    return this.#begun.deadline;
  }

  tell(actor: string, message: M, priority?: number): void {
    this.#calls.tell(actor, message, priority);
  }

  ask(actor: string, message: M, timeoutMs?: number): Promise<R> {
    return this.#calls.ask(this.#begun, actor, message, timeoutMs);
  }

  stash(): void {
    this.isStashed = true;
  }

  unstash(): void {
    this.#calls.unstash(this.#begun.actor);
  }
}

const NEVER: Instant = Instant.of(Number.POSITIVE_INFINITY);

function envelopeOf<M>(message: M): Envelope<M> {
  return { message, ask: undefined, hasBegun: false, begin: undefined };
}

function isPromiseLike<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return typeof (value as PromiseLike<T> | null | undefined)?.then === 'function';
}

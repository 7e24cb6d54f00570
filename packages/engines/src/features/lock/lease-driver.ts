/**
 * Drives one `LeaseElection` over the leases of an engine: asks, waits, renews, counts the deadline, and says when the lease is won and lost. The only place
 * that does, for all engines and for everything that is held.
 */
import { Instant } from '@quorate/patterns/base';
import { LeaseElection, type LeaseElectionEffect, type LeaseElectionInput } from '@quorate/patterns/election';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import type { AcquireResult, LeaseStore } from '../../ports/backend.ts';
import { drawId, type EngineEnv, limited } from '../../runtime/async/time.ts';
import { Admission, type Lane, type Ticket } from './admission.ts';
import { type Owed, owe, releaseOrOwe, releaseOwed } from './pending-releases.ts';

export interface TenureOptions {
  readonly name: string;
  readonly ttlMs: number;
  /** False: it asks once, and `refused` is called when somebody else has the lease. */
  readonly waits: boolean;
  /** It lets others go first, who may have waited for as long. */
  readonly yields?: boolean;
  /** How long the engine may stay silent before `failed`, as long as it has not answered at all. */
  readonly timeoutMs: number;
  readonly mayOverlap?: boolean;
}

export interface TenureEvents {
  won(token: bigint): void;
  /** At the latest a tenth of the lease before the engine may give it to another. */
  lost(reason: EngineError): void;
  refused(): void;
  /** It waits on, because of others. */
  waiting(): void;
  /** It asks again, after that. */
  hindered(error: EngineError): void;
  failed(error: unknown): void;
}

/** Below this, whoever lost a race would ask all the time: most are told that the lease has no time left. */
const PAUSE_MIN_MS = 50;
/** Without hints a lease that is given back early is noticed by asking: often at first, since most locks are held for a moment, then no more than this. */
const POLL_MS = 500;
/** With hints, which may be lost. */
const POLL_HINTED_MS = 5000;
/** The part of the lease by which its holder stops early: clocks run at different rates, and timers are late. */
const MARGIN = 0.1;
/** The part by which a pause is longer at most. */
const SPREAD = 0.25;
const AT_ONCE_MS = 40;

export class Tenure {
  readonly #leases: LeaseStore;
  readonly #env: EngineEnv;
  readonly #options: TenureOptions;
  readonly #events: TenureEvents;
  readonly #kernel: LeaseElection;
  readonly #admission: Admission;
  /** Or the lane in which it waits to ask again. */
  #asking: 'no' | Lane | 'under way' = 'no';
  /** Until its question has ended. */
  #ticket: Ticket | undefined;
  /** Of a silence that began while it waited for its turn to ask. */
  #silentMs = 0;
  #startedAt = 0;
  /** Only who waits listens. */
  #hints: AbortController | undefined;
  #attempt: string;
  /** For how long it has asked since the last answer that came in time. */
  #inVainMs = 0;
  #lastTake = 0;
  #token: bigint | undefined;
  /** The kernel compares tokens as numbers; it gets the count of those won here. */
  #ordinal = 0;
  #timer: Disposable | undefined;
  #failures = 0;
  #refusals = 0;
  /** Of who had it when it was refused last. */
  #holder: bigint | undefined;
  #yields: boolean;
  #hasAnswered = false;
  #hasWaited = false;
  #isListening = false;
  #isOver = false;
  #wasGone = false;
  #wasRenewed = false;
  /** A renewal has found it gone. */
  #isRevoked = false;
  /** Something may stand in the engine under our attempt. */
  #owes = false;
  /** Some request has reached the engine, or may have. */
  #mayHaveArrived = false;
  /** One since the last answer may have won it. */
  #isInDoubt = false;
  #taking: Promise<unknown> = Promise.resolve();

  constructor(leases: LeaseStore, env: EngineEnv, options: TenureOptions, events: TenureEvents) {
    const { ttlMs, timeoutMs } = options;
    this.#leases = leases;
    this.#env = env;
    this.#options = options;
    this.#events = events;
    this.#attempt = drawId(env);
    this.#yields = options.yields ?? false;
    this.#admission = Admission.to(leases, env);
    this.#kernel = new LeaseElection({
      self: this.#attempt,
      ttlMs,
      marginMs: ttlMs * MARGIN,
      // Not quite a third: three thirds may add up to more than the whole.
      renewMs: ttlMs * (leases.renewalLagMs === undefined ? 0.333 : 0.166),
      // Every question is answered before, if only by `limited`.
      retryMs: Math.min(2 * timeoutMs, Number.MAX_VALUE),
    });
  }

  start(): void {
    this.#ticket = this.#admission.enter('new', this.#options.timeoutMs);
    if (this.#ticket.turn === undefined) this.#stand(0);
    else void this.#ticket.turn.then((silentMs) => this.#stand(Math.floor(silentMs)));
  }

  #stand(silentMs: number): void {
    if (this.#isOver) return;
    const { name, timeoutMs } = this.#options;
    this.#silentMs = silentMs;
    this.#startedAt = this.#env.clock.monotonic() - silentMs;
    // With hardly any time left it would only stand in the way of those who come later.
    if (silentMs < timeoutMs * (1 - MARGIN)) return this.#step({ kind: 'stand' });
    this.#finish();
    const why = this.#leases.unavailableReason ?? 'the server is not responding';
    const message = `acquiring ${name}: earlier requests have had no response for ${silentMs} ms: ${why}`;
    this.#events.failed(new EngineError('timed-out', message, { outcome: 'not-applied' }));
  }

  get isHeld(): boolean {
    return this.#kernel.held(this.#env.clock.monotonic()) !== undefined;
  }

  /** Tells of its end before the timer does. */
  readClock(): void {
    if (!this.isHeld) this.#step({ kind: 'tick' });
  }

  /** Somebody else had it when it was asked for. */
  get hasWaited(): boolean {
    return this.#hasWaited;
  }

  /** In time, once at least. */
  get wasRenewed(): boolean {
    return this.#wasRenewed;
  }

  /** The engine knew nothing of it when it was given back. */
  get wasGone(): boolean {
    return this.#wasGone;
  }

  /** No event comes any more. Resolves when the engine has the lease back, or whatever else it kept for us. */
  async end(): Promise<void> {
    if (this.#isOver) return;
    this.#finish();
    // A request that is still under way would take the lease after it was given back.
    await this.#taking;
    if (!this.#owes) return;
    const { name, timeoutMs } = this.#options;
    const release = (): Promise<boolean> => this.#leases.release(name, this.#attempt);
    const ticket = this.#admission.enter(this.#token === undefined ? 'waiter' : 'handover', timeoutMs);
    const leftMs = ticket.turn === undefined ? timeoutMs : Math.max(1, Math.ceil(timeoutMs - (await ticket.turn)));
    const give = (): Promise<boolean> => limited(this.#env, leftMs, `releasing ${name}`, release);
    try {
      const hadIt = await give().catch((error: unknown) => {
        // Most often a connection of before that has been cut meanwhile.
        if (!(error instanceof EngineError) || error.code !== 'unavailable') throw error;
        // Its answer says nothing: the first may have arrived.
        return give().then(() => true);
      });
      this.#wasGone = !hadIt;
      this.#admission.answered();
    } catch (error) {
      owe(this.#leases, this.#owed);
      throw error;
    } finally {
      ticket.leave();
    }
  }

  /**
   * After `lost`, when nothing is done under it any more. Engines that keep a lease by their own time may have it for long still: Consul for three times that, and all
   * begin it anew after an outage.
   */
  abandon(): void {
    if (this.#leases.isTimeFixed === true) owe(this.#leases, this.#owed);
  }

  /** Some engines keep a lease for twice its time. */
  get #owed(): Owed {
    const { name, ttlMs } = this.#options;
    return { name, attempt: this.#attempt, until: this.#env.clock.monotonic() + 2 * ttlMs };
  }

  #finish(): void {
    this.#isOver = true;
    // Else its question, which is under way, takes up the place.
    if (this.#asking !== 'under way') this.#ticket?.leave();
    this.#timer?.[Symbol.dispose]();
    this.#hints?.abort();
  }

  /** Who has been told to wait asks again when it is his turn. */
  #inTurn(input: LeaseElectionInput): void {
    const lane = input.kind === 'free' ? 'handover' : 'waiter';
    if (this.#isOver || this.#asking === 'handover' || this.#asking === lane) return;
    if (!this.#hasWaited || this.#token !== undefined || this.#asking === 'under way') return this.#step(input);
    this.#ticket?.leave();
    const ticket = this.#admission.enter(lane, Number.POSITIVE_INFINITY);
    const ask = (): void => {
      if (this.#ticket !== ticket) return;
      this.#step(input);
      if (this.#asking !== 'under way') this.#makeWay();
    };
    this.#ticket = ticket;
    this.#asking = lane;
    if (ticket.turn === undefined) ask();
    else void ticket.turn.then(ask);
  }

  #makeWay(): void {
    this.#asking = 'no';
    this.#ticket?.leave();
  }

  #step(input: LeaseElectionInput): void {
    if (this.#isOver) return;
    const out: LeaseElectionEffect[] = [];
    this.#kernel.step(input, this.#env.clock.monotonic(), out);
    for (const effect of out) if (!this.#isOver) this.#carryOut(effect);
    if (this.#isOver) return;
    this.#timer?.[Symbol.dispose]();
    const { deadline } = this.#kernel;
    this.#timer = deadline && this.#env.timers.at(deadline, () => this.#inTurn({ kind: 'tick' }));
  }

  #carryOut(effect: LeaseElectionEffect): void {
    switch (effect.kind) {
      case 'acquire':
        return this.#acquire(effect.id);
      case 'renew':
        return void this.#renew(effect.id);
      case 'leader':
        return this.#events.won(this.#token!);
      case 'lost': {
        // Releasing would have to wait for an engine that does not answer, or come too late.
        this.#finish();
        const { name, ttlMs } = this.#options;
        const others = 'the backend did not respond, the client had no free connection, or this process was paused';
        const revoked = 'the backend revoked or lost it, for example in a failover';
        const why = this.#isRevoked ? revoked : (this.#leases.unavailableReason ?? others);
        const message = `${name}: the lease expired before it could be renewed within its ttlMs of ${ttlMs}: ${why}`;
        return this.#events.lost(new EngineError('lease-lost', message));
      }
      // Only after `resign`, which is not used: `end` also gives back what the kernel has not heard of.
      case 'release':
        return;
    }
  }

  #acquire(id: number): void {
    const { name, ttlMs, timeoutMs, waits } = this.#options;
    if (this.#yields) {
      this.#yields = false;
      this.#ticket?.leave();
      this.#events.waiting();
      return this.#step({ kind: 'refused', id, retryAfterMs: this.#spread(PAUSE_MIN_MS) });
    }
    this.#owes = true;
    this.#lastTake = id;
    this.#asking = 'under way';
    const sentAt = this.#env.clock.monotonic();
    const attempt = this.#attempt;
    const acquire = async (): Promise<AcquireResult> => {
      let taken: AcquireResult | undefined;
      try {
        const { mayOverlap = false } = this.#options;
        taken = await this.#leases.acquire({ name, attempt, ttlMs, waits, mayOverlap });
        // Also when it is too late: the engine is slow, and not silent.
        this.#admission.answered();
        return taken;
      } finally {
        // Nobody waits for it any more; the lease, or a place in the engine's queue, would keep others out until its end. Also when the answer was lost.
        const isGivenUp = this.#isOver || attempt !== this.#attempt;
        if (isGivenUp && (waits || taken?.kind !== 'busy')) void releaseOrOwe(this.#leases, { ...this.#owed, attempt });
      }
    };
    const behind = this.#silentMs > 0 ? `, after ${this.#silentMs} ms in the queue` : '';
    this.#taking = limited(this.#env, timeoutMs - this.#silentMs, `acquiring ${name}${behind}`, acquire).then(
      (taken) => this.#answered(id, sentAt, taken),
      (error: unknown) => this.#failed(id, sentAt, error),
    );
    this.#silentMs = 0;
  }

  #answered(id: number, sentAt: Instant, taken: AcquireResult): void {
    this.#makeWay();
    releaseOwed(this.#env, this.#leases);
    if (taken.kind === 'busy') return this.#busy(id, taken);
    const { name, ttlMs } = this.#options;
    const tookMs = this.#env.clock.monotonic() - sentAt;
    if (tookMs >= ttlMs * (1 - MARGIN)) {
      const message = `${name}: the response took ${Math.ceil(tookMs)} ms, too long for a lease of ${ttlMs} ms: use a longer ttlMs, unless this process was paused`;
      return this.#failed(id, sentAt, new EngineError('unavailable', message));
    }
    this.#hasAnswered = true;
    if (taken.token !== this.#token) this.#ordinal += 1;
    this.#token = taken.token;
    this.#failures = 0;
    this.#granted(id);
  }

  #granted(id: number): void {
    this.#step({ kind: 'granted', id, token: this.#ordinal, ageMs: this.#leases.renewalLagMs?.(this.#token!) ?? 0 });
  }

  #busy(id: number, { retryAfterMs, holder, willNotify }: AcquireResult & { readonly kind: 'busy' }): void {
    this.#hasAnswered = true;
    this.#hasWaited = true;
    this.#isInDoubt = false;
    this.#inVainMs = 0;
    this.#failures = 0;
    if (this.#isOver) return;
    if (!this.#options.waits) {
      this.#owes = false;
      this.#finish();
      return this.#events.refused();
    }
    this.#events.waiting();
    // What happened before the subscription is found by asking once more.
    const isHinted = this.#isListening;
    // Whoever has it keeps it for a moment only, and so may the next one.
    if (holder !== this.#holder && !isHinted) this.#refusals = 0;
    this.#holder = holder;
    if (!isHinted && this.#leases.released !== undefined) this.#listen();
    // Also with hints it asks often at first: the subscription may still be on its way to the engine.
    const often = willNotify === true ? POLL_HINTED_MS : PAUSE_MIN_MS * 2 ** this.#refusals;
    const pollMs = Math.min(isHinted || willNotify === true ? POLL_HINTED_MS : POLL_MS, often);
    this.#refusals = Math.min(this.#refusals + 1, 10);
    const pauseMs = Math.min(retryAfterMs, pollMs);
    this.#step({ kind: 'refused', id, retryAfterMs: this.#spread(Math.max(pauseMs, PAUSE_MIN_MS)) });
  }

  /** Those who were refused together must not come back together. */
  #spread(pauseMs: number): number {
    return pauseMs * (1 + this.#env.random.stream('engine pauses').float() * SPREAD);
  }

  async #renew(id: number): Promise<void> {
    const { name, ttlMs } = this.#options;
    try {
      const isAlive = await this.#leases.renew(name, this.#token!, ttlMs, false, this.#attempt);
      releaseOwed(this.#env, this.#leases);
      this.#failures = 0;
      this.#isRevoked = !isAlive;
      if (isAlive) this.#granted(id);
      else this.#step({ kind: 'refused', id });
      this.#wasRenewed ||= !this.#isOver;
    } catch {
      // Until the deadline every error may pass.
      this.#step({ kind: 'failed', id, retryAfterMs: this.#pauseAfterFailure() });
    }
  }

  #failed(id: number, sentAt: Instant, error: unknown): void {
    if (error instanceof EngineError && error.code === 'timed-out') this.#admission.timedOut();
    this.#makeWay();
    if (this.#isOver) return;
    const { ttlMs, timeoutMs } = this.#options;
    // One that has timed out is given back when it ends.
    const isUnknown = error instanceof EngineError && error.code === 'unavailable' && error.outcome === 'unknown';
    this.#mayHaveArrived ||= this.#hasAnswered || isUnknown;
    this.#isInDoubt ||= error instanceof EngineError && error.outcome === 'unknown';
    const isFinal = !(error instanceof EngineError) || !error.retryable;
    const isSilent = !this.#hasAnswered && this.#env.clock.monotonic() - this.#startedAt >= timeoutMs;
    if (isFinal || isSilent) {
      this.#finish();
      // The lease may be ours all the same, and would keep others out until its end.
      if (this.#mayHaveArrived) void releaseOrOwe(this.#leases, this.#owed);
      return this.#events.failed(this.#isInDoubt && error instanceof EngineError ? asUnknown(error) : error);
    }
    this.#events.hindered(error);
    const [tookMs, pauseMs] = [this.#env.clock.monotonic() - sentAt, this.#pauseAfterFailure()];
    // What fails at once has found no server. A client may have a short time limit of its own.
    if (tookMs >= AT_ONCE_MS) this.#inVainMs += Math.min(tookMs + pauseMs, timeoutMs);
    // After a sleep the next question may be under way, and about to be granted.
    const isIdle = !this.#isOver && id === this.#lastTake;
    const isDeaf = isIdle && this.#inVainMs >= Math.max(ttlMs, 2 * timeoutMs) * (1 - MARGIN);
    if (isDeaf) this.#beginAnew();
    this.#step({ kind: 'failed', id, retryAfterMs: isDeaf ? this.#spread(2 * POLL_MS) : pauseMs });
  }

  /** Questions whose answers come too late may have won the lease, and would keep it from others for ever. */
  #beginAnew(): void {
    void releaseOrOwe(this.#leases, this.#owed);
    this.#attempt = drawId(this.#env);
    this.#inVainMs = 0;
    this.#hints?.abort();
    this.#hints = undefined;
    this.#isListening = false;
  }

  #pauseAfterFailure(): number {
    this.#failures += 1;
    const pauseMs = Math.min(PAUSE_MIN_MS * 2 ** Math.min(this.#failures, 5), this.#options.ttlMs * MARGIN);
    return this.#spread(pauseMs);
  }

  #listen(): void {
    this.#isListening = true;
    this.#hints ??= new AbortController();
    const { signal } = this.#hints;
    const { name } = this.#options;
    const follow = async (): Promise<void> => {
      for await (const _ of this.#leases.released!(name, signal, this.#attempt)) this.#inTurn({ kind: 'free' });
    };
    // A lost subscription costs time, nothing else. The next refusal subscribes again.
    const ended = (): void => {
      if (signal.aborted) return;
      this.#isListening = false;
      const soon = Instant.add(this.#env.clock.monotonic(), POLL_MS * (1 + SPREAD));
      const isPausing = !this.#isOver && this.#token === undefined && this.#asking === 'no';
      // The pause was chosen for who is told.
      if (!isPausing || (this.#kernel.deadline ?? soon) <= soon) return;
      this.#timer?.[Symbol.dispose]();
      const at = Instant.add(this.#env.clock.monotonic(), this.#spread(POLL_MS / 2));
      this.#timer = this.#env.timers.at(at, () => this.#inTurn({ kind: 'free' }));
    };
    follow().then(ended, ended);
  }
}

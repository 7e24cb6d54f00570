/**
 * Acquires, renews and releases one lease. It drives the catalogue's `LeaseElection` kernel, which decides when to send
 * a request and when the lease counts as lost, and executes the kernel's effects on the backend's `LeaseStore`. Every
 * feature that holds a lease uses this class, on every backend.
 *
 *     queued ──slot──▶ requesting ──granted──▶ held ──end() or expiry──▶ over
 *        ▲                 │ busy or error
 *        └──timer or────waiting                  (every state can move to over)
 *           notification
 */

import { Instant } from '@quorate/patterns/base';
import { LeaseElection, type LeaseElectionEffect, type LeaseElectionInput } from '@quorate/patterns/election';
import type { AcquireResult, LeaseStore } from '../../ports/backend.ts';
import { PendingRequest } from '../../runtime/async/pending-request.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { IDLE_POLL_MS, type WaitLoop } from '../../runtime/async/wait-loop.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import type { Permit } from '../../runtime/limiter/permit.ts';
import { LEASE_LANES } from '../../runtime/limiter/request-limiters.ts';
import { LeaseAttempt } from './lease-attempt.ts';
import { DELAY_MIN_MS, JITTER, LeasePacing, POLL_MS } from './lease-pacing.ts';
import type { LeaseEvents, LeaseRequest } from './lease-request.ts';
import { PendingReleases } from './pending-releases.ts';

type State =
  /** Waiting for a slot of the lease limiter. */
  | { readonly kind: 'queued'; readonly permit: Permit }
  /** An acquire request is in flight. Retries before the first refusal have no permit. */
  | { readonly kind: 'requesting'; readonly id: number; readonly permit: Permit | undefined }
  /** Waiting for the kernel's timer or for a notification. */
  | { readonly kind: 'waiting' }
  | { readonly kind: 'held' }
  | { readonly kind: 'over' };

const [WAITING, HELD, OVER] = [{ kind: 'waiting' }, { kind: 'held' }, { kind: 'over' }] as const;

/** The holder stops this fraction of the TTL early, because clocks run at different rates and timers are late. */
const MARGIN = 0.1;
/** A request that fails faster than this never reached a server. */
const IMMEDIATE_MS = 40;

export class LeaseDriver {
  readonly #context: Context<unknown>;
  readonly #env: EngineEnv;
  readonly #leases: LeaseStore;
  readonly #limiter: ConcurrencyLimiter;
  readonly #pendingReleases: PendingReleases;
  readonly #request: LeaseRequest;
  readonly #events: LeaseEvents;
  readonly #kernel: LeaseElection;
  readonly #pacing: LeasePacing;
  /** Set for a standby, if the backend can tell the loop when a lease is free. */
  readonly #waitLoop: WaitLoop | undefined;
  /** Whether the backend notifies a waiter that has no position in its wait queue. */
  readonly #notifiesAll: boolean;
  #state: State = WAITING;
  #attempt: LeaseAttempt;
  #timer: Disposable | undefined;
  /** When the wait for the first response began. */
  #startedAt = 0;
  #requests = 0;
  /** The latest acquire request, until it has settled. `end` waits for that. */
  #inFlight: { onSettled: (() => void) | undefined } | undefined;
  /** The latest grant. The kernel compares tokens as numbers, so it gets a count of the distinct tokens instead. */
  #grant: { readonly token: bigint; readonly ordinal: number } | undefined;
  #refusals = 0;
  #renewals = 0;
  /** Failed requests since the last refusal that may have acquired the lease all the same. */
  #unknownOutcomes = 0;

  constructor(context: Context<unknown>, request: LeaseRequest, events: LeaseEvents) {
    const { timeoutMs } = request;
    const ttlMs = context.crashDetector?.leaseMs ?? request.ttlMs;
    this.#context = context;
    this.#env = context.env;
    this.#leases = context.backend.leases;
    this.#limiter = context.limiters.leases;
    this.#pendingReleases = context.state(PendingReleases);
    this.#request = request;
    this.#events = events;
    this.#waitLoop = request.isStandby && context.waitLoop.isShared ? context.waitLoop : undefined;
    this.#notifiesAll = context.backend.isInProcess === true;
    this.#attempt = new LeaseAttempt(context, request);
    this.#pacing = new LeasePacing(context.env, ttlMs * MARGIN);
    this.#kernel = new LeaseElection({
      self: this.#attempt.id,
      ttlMs,
      marginMs: ttlMs * MARGIN,
      // Slightly under a third, because three floating-point thirds can exceed the whole.
      renewMs: ttlMs * (this.#leases.renewalLagMs === undefined ? 0.333 : 0.166),
      // Every request settles before this, at worst by its timeout.
      retryMs: Math.min(2 * timeoutMs, Number.MAX_VALUE),
    });
  }

  /** Whether the lease is valid by the clock, even if the timer that reports its loss has not fired yet. */
  get isHeld(): boolean {
    return this.#kernel.held(this.#env.clock.monotonic()) !== undefined;
  }

  /** Whether another process held the lease when it was requested. */
  get hasWaited(): boolean {
    return this.#refusals > 0;
  }

  /** Whether at least one renewal succeeded in time. */
  get wasRenewed(): boolean {
    return this.#renewals > 0;
  }

  start(): void {
    const permit = this.#limiter.enter({ lane: LEASE_LANES.first, silenceMaxMs: this.#request.timeoutMs });
    this.#whenAdmitted(permit, () => this.#begin(Math.floor(permit.silentMs)));
  }

  /** Reports an expiry now instead of waiting for the timer. */
  checkExpiry(): void {
    if (!this.isHeld) this.#step({ kind: 'tick' });
  }

  /**
   * Stops all events, and releases the lease or the position in the backend's wait queue. Resolves with false if the
   * backend no longer knew of it.
   */
  end(): Promise<boolean> {
    return new Promise((resolve, reject) => {
      if (this.#isOver) return resolve(true);
      const inFlight = this.#state === HELD ? undefined : this.#inFlight;
      this.#finish();
      // A request that is still in flight could acquire the lease after the release.
      if (inFlight === undefined) this.#release(resolve, reject);
      else inFlight.onSettled = () => this.#release(resolve, reject);
    });
  }

  #release(resolve: (wasKnown: boolean) => void, reject: (error: unknown) => void): void {
    const attempt = this.#attempt;
    if (attempt.footprint === 'none') return resolve(true);
    const { timeoutMs } = this.#request;
    const lane = this.#grant === undefined ? LEASE_LANES.poll : LEASE_LANES.handover;
    const permit = this.#limiter.enter({ lane, silenceMaxMs: timeoutMs });
    const onReleased = (wasKnown: boolean): void => {
      this.#limiter.record(0, false);
      permit[Symbol.dispose]();
      resolve(wasKnown);
    };
    const onError = (error: unknown): void => {
      attempt.releaseLater();
      permit[Symbol.dispose]();
      reject(error);
    };
    const send = (): void => attempt.release(Math.max(1, Math.ceil(timeoutMs - permit.silentMs)), onReleased, onError);
    if (permit.decided === undefined) send();
    else void permit.decided.then(send);
  }

  /**
   * Call this after `lost`, once the holder has stopped. A backend with fixed TTLs may keep the lease much longer: up
   * to three times the TTL on Consul, and it restarts after an outage.
   */
  abandon(): void {
    if (this.#leases.isTimeFixed === true) this.#attempt.releaseLater();
  }

  get #isOver(): boolean {
    return this.#state === OVER;
  }

  get #hasResponded(): boolean {
    return this.#refusals > 0 || this.#grant !== undefined;
  }

  #finish(): void {
    // A request in flight keeps its slot until it settles.
    if (this.#state.kind === 'queued') this.#state.permit[Symbol.dispose]();
    this.#state = OVER;
    this.#timer?.[Symbol.dispose]();
    this.#attempt.abandon();
  }

  /** Calls `proceed` when `permit` is decided. The slot is released again unless `proceed` sends a request. */
  #whenAdmitted(permit: Permit, proceed: () => void): void {
    const state = { kind: 'queued', permit } as const;
    this.#state = state;
    const admitted = (): void => {
      if (this.#state !== state) return;
      proceed();
      if (this.#state !== state) return;
      this.#state = WAITING;
      permit[Symbol.dispose]();
    };
    if (permit.decided === undefined) admitted();
    else void permit.decided.then(admitted);
  }

  /** @param silentMs How long the backend was silent while this driver was queued. It counts toward the timeout. */
  #begin(silentMs: number): void {
    const { name, timeoutMs } = this.#request;
    this.#startedAt = this.#env.clock.monotonic() - silentMs;
    // With hardly any time left, a request would only delay later callers.
    if (silentMs < timeoutMs * (1 - MARGIN)) return this.#step({ kind: 'stand' });
    this.#finish();
    const why = this.#leases.unavailableReason ?? 'the server is not responding';
    const message = `acquiring ${name}: earlier requests have had no response for ${silentMs} ms: ${why}`;
    this.#events.failed(new EngineError('timed-out', message, { outcome: 'not-applied' }));
  }

  /** Handles a timer or a notification. A waiter that has been refused queues for a slot before it polls again. */
  #wake(input: LeaseElectionInput): void {
    const state = this.#state;
    const lane = input.kind === 'free' ? LEASE_LANES.handover : LEASE_LANES.poll;
    if (state.kind === 'queued') {
      // Only a notification moves a queued poll to the faster lane.
      if (state.permit.lane === LEASE_LANES.handover || state.permit.lane === lane) return;
      state.permit[Symbol.dispose]();
    } else if (state !== WAITING || !this.hasWaited || this.#grant !== undefined) return this.#step(input);
    this.#whenAdmitted(this.#limiter.enter({ lane }), () => this.#step(input));
  }

  #step(input: LeaseElectionInput): void {
    if (this.#isOver) return;
    const effects: LeaseElectionEffect[] = [];
    this.#kernel.step(input, this.#env.clock.monotonic(), effects);
    for (const effect of effects) if (!this.#isOver) this.#execute(effect, input);
    if (!this.#isOver) this.#setTimer(this.#kernel.deadline, { kind: 'tick' });
  }

  #setTimer(at: Instant | undefined, input: LeaseElectionInput): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = at && this.#env.timers.at(at, () => this.#wake(input));
  }

  #execute(effect: LeaseElectionEffect, cause: LeaseElectionInput): void {
    switch (effect.kind) {
      case 'acquire':
        return this.#acquire(effect.id);
      case 'renew':
        return void this.#renew(effect.id);
      case 'leader':
        this.#state = HELD;
        return this.#events.acquired(this.#grant!.token);
      case 'lost':
        // No release is sent: it would wait for a backend that is not responding, or arrive too late.
        this.#finish();
        return this.#events.lost(this.#lossError(cause.kind === 'refused'));
      // Follows only `resign`, which is not used: `end` also releases grants that the kernel has not seen.
      case 'release':
        return;
    }
  }

  #lossError(wasRevoked: boolean): EngineError {
    const { name, ttlMs } = this.#request;
    const why = wasRevoked
      ? 'the backend revoked or lost it, for example in a failover'
      : (this.#leases.unavailableReason ??
        'the backend did not respond, the client had no free connection, or this process was paused');
    const message = `${name}: the lease expired before it could be renewed within its ttlMs of ${ttlMs}: ${why}`;
    return new EngineError('lease-lost', message);
  }

  #acquire(id: number): void {
    const { name, timeoutMs, yields } = this.#request;
    const isFirst = ++this.#requests === 1;
    if (isFirst && yields) {
      this.#events.waiting();
      return this.#step({ kind: 'refused', id, retryAfterMs: this.#pacing.jittered(DELAY_MIN_MS) });
    }
    const permit = this.#state.kind === 'queued' ? this.#state.permit : undefined;
    const state = { kind: 'requesting', id, permit } as const;
    this.#state = state;
    const sentAt = this.#env.clock.monotonic();
    const silentMs = isFirst ? Math.floor(permit?.silentMs ?? 0) : 0;
    const what = silentMs > 0 ? `acquiring ${name}, after ${silentMs} ms in the queue` : `acquiring ${name}`;
    const inFlight = { onSettled: undefined as (() => void) | undefined };
    this.#inFlight = inFlight;
    const settled = (): boolean => {
      if (this.#inFlight === inFlight) this.#inFlight = undefined;
      // After a long pause of the process, a newer request may already be in flight.
      const isLatest = this.#state === state;
      if (isLatest) this.#state = WAITING;
      permit?.[Symbol.dispose]();
      return isLatest;
    };
    const waits = this.#request.waits && this.#waitLoop === undefined;
    const onResponse = (result: AcquireResult): void => {
      this.#onResponse(id, sentAt, result, settled());
      inFlight.onSettled?.();
    };
    const onError = (error: unknown): void => {
      if (error instanceof EngineError && error.code === 'timed-out') this.#limiter.record(timeoutMs, true);
      this.#onError(id, sentAt, error, settled());
      inFlight.onSettled?.();
    };
    const options = { what, timeoutMs: timeoutMs - silentMs };
    new PendingRequest(this.#env, options, () => this.#attempt.acquire(waits), onResponse, onError).start();
  }

  #onResponse(id: number, sentAt: Instant, result: AcquireResult, isLatest: boolean): void {
    this.#pendingReleases.retry();
    if (result.kind === 'busy') return this.#onBusy(id, result);
    const { name, ttlMs } = this.#request;
    const tookMs = this.#env.clock.monotonic() - sentAt;
    if (tookMs >= ttlMs * (1 - MARGIN)) {
      const message = `${name}: the response took ${Math.ceil(tookMs)} ms, too long for a lease of ${ttlMs} ms: use a longer ttlMs, unless this process was paused`;
      return this.#onError(id, sentAt, new EngineError('unavailable', message), isLatest);
    }
    if (result.token !== this.#grant?.token)
      this.#grant = { token: result.token, ordinal: (this.#grant?.ordinal ?? 0) + 1 };
    this.#pacing.responded();
    this.#onGranted(id);
  }

  #onGranted(id: number): void {
    const { token, ordinal } = this.#grant!;
    this.#step({ kind: 'granted', id, token: ordinal, ageMs: this.#leases.renewalLagMs?.(token) ?? 0 });
  }

  #onBusy(id: number, result: AcquireResult & { readonly kind: 'busy' }): void {
    const attempt = this.#attempt;
    this.#refusals += 1;
    this.#unknownOutcomes = 0;
    attempt.unansweredMs = 0;
    this.#pacing.responded();
    if (this.#isOver) return;
    if (!this.#request.waits) {
      attempt.footprint = 'none';
      this.#finish();
      return this.#events.refused();
    }
    this.#events.waiting();
    // A release before the subscription began is found by the next poll.
    const wasSubscribed = attempt.subscription !== undefined;
    const isNotified = this.#leases.released !== undefined && (this.#waitLoop === undefined || this.#notifiesAll);
    if (!wasSubscribed && isNotified) void this.#subscribe(attempt);
    const pollMs = Math.min(IDLE_POLL_MS, Math.max(DELAY_MIN_MS, this.#request.ttlMs * MARGIN));
    if (this.#waitLoop === undefined || result.retryAfterMs <= pollMs)
      return this.#step({ kind: 'refused', id, retryAfterMs: this.#pacing.afterRefusal(result, wasSubscribed) });
    this.#step({ kind: 'refused', id, retryAfterMs: result.retryAfterMs });
    if (this.#state !== WAITING) return;
    // The watch replaces the kernel's timer.
    this.#timer?.[Symbol.dispose]();
    const query = { kind: 'lease', name: this.#request.name } as const;
    this.#timer = this.#waitLoop.watch(query, { pollMs }, () => this.#wake({ kind: 'free' }));
  }

  #onError(id: number, sentAt: Instant, error: unknown, isLatest: boolean): void {
    if (this.#isOver) return;
    const { ttlMs, timeoutMs } = this.#request;
    const [attempt, now] = [this.#attempt, this.#env.clock.monotonic()];
    const isUnknown = error instanceof EngineError && error.outcome === 'unknown';
    if (isUnknown) this.#unknownOutcomes += 1;
    // A request that has only timed out is still pending, and the attempt releases it when it settles.
    if (this.#hasResponded || (isUnknown && error.code === 'unavailable')) attempt.footprint = 'received';
    const isOverdue = !this.#hasResponded && now - this.#startedAt >= timeoutMs;
    if (!isTransient(error) || isOverdue || (this.#request.isNewWork === true && error.reason === 'no-space')) {
      this.#finish();
      if (attempt.footprint === 'received') attempt.releaseInBackground();
      return this.#events.failed(this.#unknownOutcomes > 0 && error instanceof EngineError ? asUnknown(error) : error);
    }
    this.#events.retrying(error);
    const [tookMs, delayMs] = [now - sentAt, this.#pacing.afterFailure()];
    if (tookMs >= IMMEDIATE_MS) attempt.unansweredMs += Math.min(tookMs + delayMs, timeoutMs);
    const isStale = attempt.unansweredMs >= Math.max(ttlMs, 2 * timeoutMs) * (1 - MARGIN);
    if (!isStale || !isLatest || this.#isOver) return this.#step({ kind: 'failed', id, retryAfterMs: delayMs });
    // Requests whose responses are lost may keep acquiring the lease, and so block other processes indefinitely.
    attempt.releaseInBackground();
    attempt.abandon();
    this.#attempt = new LeaseAttempt(this.#context, this.#request);
    this.#step({ kind: 'failed', id, retryAfterMs: this.#pacing.jittered(2 * POLL_MS) });
  }

  async #renew(id: number): Promise<void> {
    const { name, ttlMs } = this.#request;
    try {
      const isAlive = await this.#leases.renew(name, this.#grant!.token, ttlMs, false, this.#attempt.id);
      this.#pendingReleases.retry();
      this.#pacing.responded();
      if (isAlive) this.#onGranted(id);
      else this.#step({ kind: 'refused', id });
      if (this.#isOver) return;
      this.#renewals += 1;
      this.#events.renewed();
    } catch {
      // Every error is retried until the lease expires.
      this.#step({ kind: 'failed', id, retryAfterMs: this.#pacing.afterFailure() });
    }
  }

  /** A lost subscription only costs time. The next refusal subscribes again. */
  async #subscribe(attempt: LeaseAttempt): Promise<void> {
    attempt.subscription = new AbortController();
    const { signal } = attempt.subscription;
    try {
      for await (const _ of this.#leases.released!(this.#request.name, signal, attempt.id))
        this.#wake({ kind: 'free' });
    } catch {}
    if (signal.aborted) return;
    attempt.subscription = undefined;
    // The current delay was chosen for a waiter that gets notified, so it may be far too long now.
    const now = this.#env.clock.monotonic();
    const isLate = (this.#kernel.deadline ?? now) > now + POLL_MS * (1 + JITTER);
    if (isLate && this.#state === WAITING && this.#grant === undefined)
      this.#setTimer(Instant.add(now, this.#pacing.jittered(POLL_MS / 2)), { kind: 'free' });
  }
}

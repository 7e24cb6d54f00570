/**
 * A supervisor starts children in order, restarts those that fail, and stops them in reverse order. It fails itself if
 * restarts do not help. See Armstrong, "Making Reliable Distributed Systems in the Presence of Software Errors", 2003,
 * chapter 5. Strategies, restart types and intensity follow Erlang/OTP; directives follow Akka.
 *
 *     idle ── start ──> starting ──(all have started)──> running
 *                          │ a child fails to start         │ stop, too many restarts, escalate
 *                          └──────────> ending <────────────┘
 *                                          └──(all have exited)──> down
 *
 *     child:  down ── start ──> starting ── started ──> up ── stop ──> stopping ──(timeoutMs)──> killed
 *               ^                                        │                │                        │
 *               └────────────── exited, start-failed ────┴────────────────┴────────────────────────┘
 *
 * A failure updates the desired state of the children, and `#reconcile` moves towards it after each input. Children
 * start and stop one at a time, except that one-for-one restarts are independent. Each run of a child has a generation,
 * so late events from earlier runs are ignored.
 *
 * There are two differences from OTP. Restarts can be delayed (`backoff`). A supervisor that gives up exits with an
 * error rather than `shutdown`, so it is restarted even as a transient child. Pure. O(children) per input.
 */
import { assert, Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { Backoff } from '../../resilience/retries/backoff.ts';
import { RestartIntensity } from './restart-intensity.ts';
import type {
  ChildEnd,
  ChildEvent,
  ChildSpec,
  Directive,
  DownReason,
  RestartType,
  StopPolicy,
  Strategy,
  SupervisorEffect,
  SupervisorInput,
  SupervisorOptions,
} from './supervision-types.ts';

interface Child {
  readonly id: string;
  readonly restart: RestartType;
  readonly stop: StopPolicy;
  state: 'down' | 'starting' | 'up' | 'stopping';
  /** The generation of its latest run. */
  generation: number;
  /** Whether it should be running, possibly after the current run has stopped. */
  isWanted: boolean;
  /** Whether the current run must be stopped. */
  mustStop: boolean;
  /** Added to a running supervisor and not yet started successfully. */
  isNew: boolean;
  isForgotten: boolean;
  startAt: number;
  killAt: number;
  upSince: number;
  /** Consecutive failures, and the delay before the latest restart. */
  failures: number;
  delayMs: number;
}

const NOT_UP: number = Number.POSITIVE_INFINITY;
const DEFAULT_STOP: StopPolicy = { kind: 'ask', timeoutMs: 5_000 };

/** Starts, restarts and stops children, following Erlang/OTP. */
export class Supervisor {
  readonly #strategy: Strategy;
  readonly #intensity: RestartIntensity;
  readonly #backoff: Backoff | undefined;
  readonly #random: () => number;
  readonly #stableMs: number;
  readonly #childrenMax: number;
  /** In the order in which they are started. */
  #children: Child[] = [];
  #phase: 'idle' | 'starting' | 'running' | 'ending' | 'down' = 'idle';
  #down: { readonly reason: DownReason; readonly child: string | undefined } = { reason: 'stopped', child: undefined };
  #generation = 0;

  constructor(options: SupervisorOptions) {
    this.#strategy = options.strategy;
    this.#intensity = new RestartIntensity(options.intensity);
    this.#backoff = options.backoff === undefined ? undefined : new Backoff(options.backoff);
    assert(
      options.backoff === undefined || options.random !== undefined,
      'backoff needs a source of random numbers: pass `random`',
    );
    this.#random = options.random ?? (() => 0);
    this.#stableMs = options.stableMs ?? 60_000;
    assert(this.#stableMs >= 0, `stableMs must be >= 0, not ${options.stableMs}`);
    this.#childrenMax = options.childrenMax ?? 10_000;
    assert(this.#childrenMax >= 1, `childrenMax must be >= 1, not ${options.childrenMax}`);
    for (const spec of options.children ?? []) {
      assert(this.#children.length < this.#childrenMax, `there must be at most ${this.#childrenMax} children`);
      this.#insert(spec, false);
    }
  }

  get phase(): 'idle' | 'starting' | 'running' | 'ending' | 'down' {
    return this.#phase;
  }

  /** The children and their states, in start order. */
  get children(): readonly { readonly id: string; readonly state: Child['state']; readonly generation: number }[] {
    return this.#children.map(({ id, state, generation }) => ({ id, state, generation }));
  }

  get deadline(): Instant | undefined {
    // Ticks have no effect before `start`.
    if (this.#phase === 'idle') return undefined;
    let earliest = Number.POSITIVE_INFINITY;
    // A child that is blocked by another child needs no timer.
    let isHeldUp = this.#isOrdered && this.#children.some(({ mustStop }) => mustStop);
    for (const { state, isWanted, startAt, killAt } of this.#children) {
      if (state === 'stopping') earliest = Math.min(earliest, killAt);
      else if (state === 'down' && isWanted && !isHeldUp) earliest = Math.min(earliest, startAt);
      isHeldUp ||= this.#isOrdered && isWanted && state !== 'up';
    }
    return earliest === Number.POSITIVE_INFINITY ? undefined : Instant.of(earliest);
  }

  step(input: SupervisorInput, now: Instant, out: SupervisorEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'start':
        assert(this.#phase === 'idle', 'the supervisor has already been started');
        this.#phase = 'starting';
        break;
      case 'stop':
        this.#fail('stopped', undefined);
        break;
      case 'add':
        this.#add(input.spec, out);
        break;
      case 'remove':
        this.#remove(input.child);
        break;
      case 'tick':
        break;
      default: {
        const child = this.#children.find(({ id }) => id === input.child);
        if (child === undefined || child.generation !== input.generation || child.state === 'down') return;
        this.#heard(child, input, now, out);
      }
    }
    this.#reconcile(now, out);
  }

  #heard(child: Child, input: ChildEvent, now: Instant, out: SupervisorEffect[]): void {
    switch (input.kind) {
      case 'started':
        if (child.state === 'stopping') return;
        Object.assign(child, { state: 'up', isNew: false, upSince: now });
        return;
      case 'start-failed':
        return this.#startFailed(child, now, out);
      case 'exited':
        return this.#exited(child, input.how, now);
      case 'failed':
        if (!child.mustStop) this.#direct(child, input.directive, now, out);
    }
  }

  #startFailed(child: Child, now: Instant, out: SupervisorEffect[]): void {
    child.state = 'down';
    if (child.mustStop) return;
    if (this.#phase === 'starting') return this.#fail('start-failed', child.id);
    if (!child.isNew) return this.#restart(child, now);
    child.isForgotten = true;
    out.push({ kind: 'not-added', child: child.id, why: 'start-failed' });
  }

  #exited(child: Child, how: ChildEnd, now: Instant): void {
    child.state = 'down';
    // The exit was requested, so it is not a failure.
    if (child.mustStop) return;
    if (child.restart === 'permanent' || (child.restart === 'transient' && how === 'error'))
      return this.#restart(child, now);
    child.isWanted = false;
    child.mustStop = true;
  }

  #direct(child: Child, directive: Directive, now: Instant, out: SupervisorEffect[]): void {
    if (directive === 'resume') return void out.push({ kind: 'resume', child: child.id, generation: child.generation });
    if (directive === 'escalate') return this.#fail('escalated', child.id);
    if (directive === 'restart' && child.restart !== 'temporary') return this.#restart(child, now);
    child.isWanted = false;
    child.mustStop = true;
  }

  /** Marks the children to restart according to the strategy, or gives up if the restart intensity is exceeded. */
  #restart(failed: Child, now: Instant): void {
    if (!this.#intensity.add(now)) return this.#fail('too-many-restarts', failed.id);
    failed.failures = now - failed.upSince >= this.#stableMs ? 1 : failed.failures + 1;
    failed.delayMs = this.#backoff?.delayMs(failed.failures, failed.delayMs, this.#random) ?? 0;
    failed.startAt = now + failed.delayMs;
    const from = this.#strategy === 'one-for-all' ? 0 : this.#children.indexOf(failed);
    const to = this.#strategy === 'one-for-one' ? from + 1 : this.#children.length;
    for (const child of this.#children.slice(from, to)) {
      child.isWanted = child.restart !== 'temporary' && !child.isForgotten;
      child.mustStop = true;
    }
  }

  /** Starts the shutdown. If it has already started, the first reason is kept. */
  #fail(reason: DownReason, child: string | undefined): void {
    if (this.#phase === 'ending' || this.#phase === 'down') return;
    this.#phase = 'ending';
    this.#down = { reason, child };
    for (const one of this.#children) Object.assign(one, { isWanted: false, mustStop: true });
  }

  #add(spec: ChildSpec, out: SupervisorEffect[]): void {
    // The caller cannot know that shutdown has just started, so report it instead of throwing.
    if (this.#phase === 'ending' || this.#phase === 'down')
      out.push({ kind: 'not-added', child: spec.id, why: 'ended' });
    else if (this.#children.length >= this.#childrenMax) out.push({ kind: 'not-added', child: spec.id, why: 'full' });
    else this.#insert(spec, this.#phase === 'running');
  }

  #insert(spec: ChildSpec, isNew: boolean): void {
    assert(
      !this.#children.some(({ id }) => id === spec.id),
      `child ${spec.id} exists already; child ids must be unique`,
    );
    const { id, restart = 'permanent', stop = DEFAULT_STOP } = spec;
    if (stop.kind === 'ask')
      assert(stop.timeoutMs >= 0, `timeoutMs of child ${id} must be >= 0, not ${stop.timeoutMs}`);
    this.#children.push({
      ...{ id, restart, stop, isNew, state: 'down', generation: 0, isWanted: true, mustStop: false },
      ...{ isForgotten: false, startAt: 0, killAt: 0, upSince: NOT_UP, failures: 0, delayMs: 0 },
    });
  }

  #remove(id: string): void {
    const child = this.#children.find((one) => one.id === id);
    if (child !== undefined) Object.assign(child, { isWanted: false, mustStop: true, isForgotten: true });
  }

  /** Whether children are started and stopped one at a time. */
  get #isOrdered(): boolean {
    return this.#strategy !== 'one-for-one' || this.#phase !== 'running';
  }

  /** Emits the next stops and starts that lead towards the desired state. */
  #reconcile(now: Instant, out: SupervisorEffect[]): void {
    if (this.#phase === 'idle' || this.#phase === 'down') return;
    const isStopping = this.#stopChildren(now, out);
    if (this.#phase !== 'ending' && !(isStopping && this.#isOrdered)) this.#startChildren(now, out);
    if (this.#phase === 'starting' && this.#children.every(({ state, isWanted }) => state === 'up' || !isWanted)) {
      this.#phase = 'running';
      out.push({ kind: 'up' });
    }
    if (this.#phase === 'ending' && this.#children.every(({ state }) => state === 'down')) {
      this.#phase = 'down';
      out.push({ kind: 'down', ...this.#down });
    }
  }

  /** Stops children in reverse order. Returns whether any has yet to exit. */
  #stopChildren(now: Instant, out: SupervisorEffect[]): boolean {
    let isStopping = false;
    for (let at = this.#children.length - 1; at >= 0; at--) {
      const child = this.#children[at]!;
      if (!child.mustStop) continue;
      if (child.state === 'down') this.#stopped(child, out);
      else if (!isStopping || !this.#isOrdered) this.#stop(child, now, out);
      isStopping ||= child.state !== 'down';
    }
    if (this.#children.some(({ isForgotten, state }) => isForgotten && state === 'down'))
      this.#children = this.#children.filter(({ isForgotten, state }) => !isForgotten || state !== 'down');
    return isStopping;
  }

  #stopped(child: Child, out: SupervisorEffect[]): void {
    child.mustStop = false;
    if (child.isWanted) return;
    if (child.restart === 'temporary') child.isForgotten = true;
    if (this.#phase !== 'ending') out.push({ kind: 'ended', child: child.id });
  }

  #stop(child: Child, now: Instant, out: SupervisorEffect[]): void {
    const { id, generation, stop } = child;
    if (child.state !== 'stopping') {
      child.state = 'stopping';
      child.killAt = stop.kind === 'ask' ? now + stop.timeoutMs : Number.POSITIVE_INFINITY;
      out.push({ kind: stop.kind === 'kill' ? 'kill' : 'stop', child: id, generation });
    } else if (now >= child.killAt) {
      child.killAt = Number.POSITIVE_INFINITY;
      out.push({ kind: 'kill', child: id, generation });
    }
  }

  /** Starts the children that are due, in order. */
  #startChildren(now: Instant, out: SupervisorEffect[]): void {
    for (const child of this.#children) {
      const isDue = child.isWanted && child.state === 'down' && now >= child.startAt;
      if (isDue) {
        this.#generation += 1;
        Object.assign(child, { state: 'starting', generation: this.#generation, startAt: 0, upSince: NOT_UP });
        out.push({ kind: 'start', child: child.id, generation: child.generation });
      }
      if (this.#isOrdered && child.isWanted && child.state !== 'up') return;
    }
  }
}

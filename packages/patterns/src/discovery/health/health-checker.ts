/**
 * Schedules health checks and derives a status from their results. Checks are plain data, and the driver executes them.
 *
 *                    `fall` consecutive failures
 *     unknown --> healthy <------------------> critical      the first result applies immediately
 *                    `rise` consecutive successes
 *
 * As in HAProxy, `rise` and `fall` keep a single result from changing the status. With a `ttl` check the instance
 * reports its own status, and a missing report is a failure. First probes are spread over the interval, so a restarted
 * checker does not probe everything at once.
 *
 * Bounded by `checksMax`. Pure except for `random`; O(log checks).
 */

import { assert, Instant, type RandomNumber } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { randomFraction } from '../../base/random-choice.ts';
import { DeadlineHeap, type Due } from '../../leases/deadline-heap.ts';
import type { CheckStatus } from '../registry/instance.ts';

interface Probed {
  readonly intervalMs: number;
  /** A probe fails if it has no result within this time. At most `intervalMs`, unless `longTimeouts` is set. */
  readonly timeoutMs: number;
  /** Consecutive successes needed to become healthy. Default 2. */
  readonly rise?: number;
  /** Consecutive failures needed to become critical. Default 3. */
  readonly fall?: number;
}

export type HealthCheck =
  /** The instance must report its status at least every `ttlMs`. */
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  /** Passes if a TCP connection can be opened. */
  | ({ readonly kind: 'tcp'; readonly host: string; readonly port: number } & Probed)
  /** 2xx passes, 429 warns, anything else fails (as in Consul). */
  | ({
      readonly kind: 'http';
      readonly url: string;
      readonly method?: string;
      readonly headers?: Readonly<Record<string, string>>;
    } & Probed)
  /** Passes if `grpc.health.v1.Health/Check` returns SERVING. */
  | ({ readonly kind: 'grpc'; readonly target: string; readonly service?: string; readonly tls?: boolean } & Probed)
  /** A check that the driver implements under this name. */
  | ({ readonly kind: 'custom'; readonly name: string } & Probed);

export type HealthCheckerInput =
  /**
   * Adds a check. An existing check with the same key is replaced and its state is reset. Pass the last known `status`
   * when taking over from another checker, so that `rise` and `fall` also apply to the first result.
   */
  | { readonly kind: 'add'; readonly key: string; readonly check: HealthCheck; readonly status?: CheckStatus }
  /** The driver could not run the latest probe, through no fault of the instance. It is repeated after `forMs`. */
  | { readonly kind: 'postpone'; readonly key: string; readonly probe: number; readonly forMs: number }
  | { readonly kind: 'remove'; readonly key: string }
  /** The result of a probe. Ignored if the probe is not the latest or has timed out. */
  | {
      readonly kind: 'result';
      readonly key: string;
      readonly probe: number;
      readonly status: CheckStatus;
      readonly output: string;
    }
  /** The status that an instance reports for its own `ttl` check. */
  | { readonly kind: 'report'; readonly key: string; readonly status: CheckStatus; readonly output: string }
  | { readonly kind: 'tick' };

export type HealthCheckerEffect =
  /** Run the check, then send a `result` with the same `probe` number. */
  | {
      readonly kind: 'probe';
      readonly key: string;
      readonly probe: number;
      readonly check: Exclude<HealthCheck, { readonly kind: 'ttl' }>;
    }
  | { readonly kind: 'status'; readonly key: string; readonly status: CheckStatus; readonly output: string }
  | { readonly kind: 'refused'; readonly key: string; readonly why: 'full' };

export interface HealthCheckerOptions {
  /** Maximum number of checks. Default 10,000. */
  readonly checksMax?: number;
  /** Allows a `timeoutMs` above `intervalMs`, as Consul does. A slow probe then delays the next one. Default false. */
  readonly longTimeouts?: boolean;
}

interface Entry extends Due {
  readonly key: string;
  readonly check: HealthCheck;
  status: CheckStatus | undefined;
  /** The number of the latest probe. */
  probe: number;
  isProbing: boolean;
  /** The start time of the next probe. Valid while a probe is running. */
  nextAt: number;
  /** Consecutive results that contradict `status`. */
  against: number;
}

const RISE_DEFAULT = 2;
const FALL_DEFAULT = 3;
const NO_ANSWER = 'no answer in time';

/** Schedules health checks and derives a status from their results. */
export class HealthChecker {
  readonly #random: RandomNumber;
  readonly #checksMax: number;
  readonly #longTimeouts: boolean;
  readonly #entries = new Map<string, Entry>();
  readonly #heap = new DeadlineHeap<Entry>();
  /** Probe numbers are unique across checks, so a late result cannot match a replacement check. */
  #probes = 0;

  constructor(random: RandomNumber, options: HealthCheckerOptions = {}) {
    this.#random = random;
    this.#checksMax = options.checksMax ?? 10_000;
    this.#longTimeouts = options.longTimeouts ?? false;
    assert(this.#checksMax > 0, `checksMax must be > 0, not ${this.#checksMax}`);
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Returns the check's status, or undefined if the check is unknown or has no result yet. */
  statusOf(key: string): CheckStatus | undefined {
    return this.#entries.get(key)?.status;
  }

  /** When to send the next `tick`, or undefined if there are no checks. */
  get deadline(): Instant | undefined {
    const { earliest } = this.#heap;
    return earliest === undefined ? undefined : Instant.of(earliest.dueAt);
  }

  step(input: HealthCheckerInput, now: Instant, out: HealthCheckerEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'add':
        return this.#add(input.key, input.check, input.status, now, out);
      case 'postpone':
        return this.#postpone(input.key, input.probe, now + input.forMs);
      case 'remove':
        return this.#remove(input.key);
      case 'result':
        return this.#result(input.key, input.probe, input.status, input.output, now, out);
      case 'report':
        return this.#report(input.key, input.status, input.output, now, out);
      case 'tick':
        for (let next = this.#heap.earliest; next !== undefined && next.dueAt <= now; next = this.#heap.earliest)
          this.#due(next, now, out);
    }
  }

  #add(
    key: string,
    check: HealthCheck,
    status: CheckStatus | undefined,
    now: Instant,
    out: HealthCheckerEffect[],
  ): void {
    this.#remove(key);
    if (this.#entries.size >= this.#checksMax) {
      out.push({ kind: 'refused', key, why: 'full' });
      return;
    }
    // A zero period would make `tick` loop forever.
    if (check.kind === 'ttl') assert(check.ttlMs > 0, `ttlMs must be > 0, not ${check.ttlMs}`);
    else {
      const { intervalMs, timeoutMs, rise = RISE_DEFAULT, fall = FALL_DEFAULT } = check;
      assert(rise >= 1 && fall >= 1, `rise and fall must be >= 1, not ${rise} and ${fall}`);
      assert(
        timeoutMs > 0 && (timeoutMs <= intervalMs || (this.#longTimeouts && intervalMs > 0)),
        `timeoutMs must be > 0 and at most intervalMs, not ${timeoutMs}`,
      );
    }
    const firstMs = check.kind === 'ttl' ? check.ttlMs : randomFraction(this.#random) * check.intervalMs;
    const entry: Entry = {
      key,
      check,
      status,
      probe: 0,
      isProbing: false,
      nextAt: 0,
      against: 0,
      dueAt: now + firstMs,
      gone: false,
    };
    this.#entries.set(key, entry);
    this.#heap.add(entry);
  }

  #remove(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#heap.remove(entry);
  }

  #postpone(key: string, probe: number, until: number): void {
    const entry = this.#entries.get(key);
    if (entry === undefined || !entry.isProbing || entry.probe !== probe) return;
    entry.isProbing = false;
    this.#reschedule(entry, until);
  }

  #due(entry: Entry, now: Instant, out: HealthCheckerEffect[]): void {
    const { check } = entry;
    this.#heap.take();
    if (check.kind === 'ttl') {
      this.#decide(entry, 'critical', NO_ANSWER, out);
      entry.dueAt = now + check.ttlMs;
    } else if (entry.isProbing) {
      entry.isProbing = false;
      this.#weigh(entry, 'critical', NO_ANSWER, out);
      entry.dueAt = entry.nextAt;
    } else {
      this.#probes += 1;
      entry.probe = this.#probes;
      entry.isProbing = true;
      entry.nextAt = now + check.intervalMs;
      entry.dueAt = now + check.timeoutMs;
      out.push({ kind: 'probe', key: entry.key, probe: entry.probe, check });
    }
    this.#heap.add(entry);
  }

  #result(
    key: string,
    probe: number,
    status: CheckStatus,
    output: string,
    now: Instant,
    out: HealthCheckerEffect[],
  ): void {
    const entry = this.#entries.get(key);
    if (entry === undefined || !entry.isProbing || entry.probe !== probe || now >= entry.dueAt) return;
    entry.isProbing = false;
    this.#weigh(entry, status, output, out);
    this.#reschedule(entry, entry.nextAt);
  }

  #report(key: string, status: CheckStatus, output: string, now: Instant, out: HealthCheckerEffect[]): void {
    const entry = this.#entries.get(key);
    if (entry === undefined || entry.check.kind !== 'ttl') return;
    this.#decide(entry, status, output, out);
    this.#reschedule(entry, now + entry.check.ttlMs);
  }

  /** Applies a probe result, with `rise` and `fall` for changes to or from critical. A warning counts as healthy. */
  #weigh(entry: Entry, status: CheckStatus, output: string, out: HealthCheckerEffect[]): void {
    const wasCritical = entry.status === 'critical';
    if (entry.status === undefined || wasCritical === (status === 'critical'))
      return this.#decide(entry, status, output, out);
    entry.against += 1;
    const { rise = RISE_DEFAULT, fall = FALL_DEFAULT } = entry.check as Probed;
    if (entry.against >= (wasCritical ? rise : fall)) this.#decide(entry, status, output, out);
  }

  #decide(entry: Entry, status: CheckStatus, output: string, out: HealthCheckerEffect[]): void {
    entry.against = 0;
    if (entry.status === status) return;
    entry.status = status;
    out.push({ kind: 'status', key: entry.key, status, output });
  }

  /** Replaces the entry with a copy, because `dueAt` must not change while an entry is in the heap. */
  #reschedule(entry: Entry, dueAt: number): void {
    this.#heap.remove(entry);
    const next: Entry = { ...entry, dueAt, gone: false };
    this.#entries.set(entry.key, next);
    this.#heap.add(next);
  }
}

/** Drives the `HealthChecker` kernel: it runs the probes that are due, and reports changes of status. */
import { Instant } from '@quorate/patterns/base';
import {
  type CheckStatus,
  type HealthCheck,
  HealthChecker,
  type HealthCheckerEffect,
  type HealthCheckerInput,
} from '@quorate/patterns/discovery';
import type { DiscoveryEnv } from '../registry-view.ts';
import type { CheckDefinition, ProbeDefinition } from './check-definition.ts';
import type { ProbePolicy } from './probe-policy.ts';
import type { CheckResult, Prober } from './probes.ts';

/** A check to run. */
export interface RunnableCheck {
  /** The registered address of the instance. */
  readonly address: string;
  readonly definition: CheckDefinition;
  /** Called when the status changes, and with the first probe result that confirms the initial status. */
  onResult(result: CheckResult): void;
}

export interface CheckRunnerParts {
  readonly env: DiscoveryEnv;
  readonly policy: ProbePolicy;
  readonly prober: Prober;
  /** The number of probes by result, for metrics. */
  readonly probeCounts: Record<CheckStatus, number>;
}

const CONCURRENT_PROBES_MAX = 512;
const POSTPONE_MS = 200;
/** A timeout that fires this late means that this process was paused, which says nothing about the instance. */
const PAUSE_MS = 500;
/** The runner times probes out itself, so the kernel's own timeout must never come first. */
const KERNEL_TIMEOUT_MS = 3_600_000;

export class CheckRunner implements Disposable {
  readonly #parts: CheckRunnerParts;
  readonly #kernel: HealthChecker;
  readonly #checks = new Map<string, RunnableCheck & { isConfirmed: boolean }>();
  /** Cancels the probe in flight of each check. */
  readonly #probes = new Map<string, () => void>();
  #timer: { readonly at: Instant; readonly handle: Disposable } | undefined;

  constructor(parts: CheckRunnerParts) {
    const random = parts.env.random.stream('health-checks');
    this.#parts = parts;
    // The registry limits the number of instances, and the checks of each.
    this.#kernel = new HealthChecker(() => random.float(), { checksMax: Number.POSITIVE_INFINITY, longTimeouts: true });
  }

  statusOf(id: string): CheckStatus | undefined {
    return this.#kernel.statusOf(id);
  }

  /** Starts or restarts a check. A TTL check gets its full time. */
  add(id: string, check: RunnableCheck, status: CheckStatus): void {
    this.#probes.get(id)?.();
    this.#checks.set(id, { ...check, isConfirmed: false });
    this.#step({ kind: 'add', key: id, check: scheduleOf(check.definition), status });
  }

  remove(id: string): void {
    this.#probes.get(id)?.();
    this.#checks.delete(id);
    this.#step({ kind: 'remove', key: id });
  }

  [Symbol.dispose](): void {
    for (const cancel of this.#probes.values()) cancel();
    this.#timer?.handle[Symbol.dispose]();
  }

  #step(input: HealthCheckerInput): void {
    const { clock, timers } = this.#parts.env;
    const effects: HealthCheckerEffect[] = [];
    this.#kernel.step(input, clock.monotonic(), effects);
    for (const effect of effects) {
      const check = this.#checks.get(effect.key)!;
      const { definition } = check;
      if (effect.kind === 'probe' && definition.kind !== 'ttl') this.#probe(effect, check.address, definition);
      if (effect.kind !== 'status') continue;
      check.isConfirmed = true;
      check.onResult({ status: effect.status, output: definition.kind === 'ttl' ? 'TTL expired' : effect.output });
    }
    const at = this.#kernel.deadline;
    if (at === undefined || (this.#timer !== undefined && this.#timer.at <= at)) return;
    this.#timer?.handle[Symbol.dispose]();
    const handle = timers.at(at, () => {
      this.#timer = undefined;
      this.#step({ kind: 'tick' });
    });
    this.#timer = { at, handle };
  }

  #probe({ key, probe }: { key: string; probe: number }, host: string, definition: ProbeDefinition): void {
    const { clock, timers } = this.#parts.env;
    const postpone = (): void => this.#step({ kind: 'postpone', key, probe, forMs: POSTPONE_MS });
    if (this.#probes.size >= CONCURRENT_PROBES_MAX) return postpone();
    const ended = new AbortController();
    const deadline = Instant.add(clock.monotonic(), definition.timeoutMs);
    const end = (): void => {
      this.#probes.delete(key);
      timeout[Symbol.dispose]();
      ended.abort();
    };
    const finish = (result: CheckResult | undefined): void => {
      if (ended.signal.aborted) return;
      end();
      if (result === undefined) postpone();
      else this.#applyResult(key, probe, result);
    };
    const timedOut = { status: 'critical', output: `no response within ${definition.timeoutMs} ms` } as const;
    const timeout = timers.at(deadline, () => finish(clock.monotonic() - deadline > PAUSE_MS ? undefined : timedOut));
    this.#probes.set(key, end);
    void this.#connect(host, definition, ended.signal).then(finish);
  }

  async #connect(host: string, definition: ProbeDefinition, signal: AbortSignal): Promise<CheckResult | undefined> {
    const target = await this.#parts.policy.targetOf(host, definition.port);
    if (target.kind !== 'allowed') return { status: 'critical', output: target.reason };
    return signal.aborted ? undefined : this.#parts.prober({ ip: target.ip, host, definition, signal });
  }

  #applyResult(key: string, probe: number, result: CheckResult): void {
    this.#parts.probeCounts[result.status] += 1;
    this.#step({ kind: 'result', key, probe, ...result });
    const check = this.#checks.get(key)!;
    if (check.isConfirmed || this.statusOf(key) !== result.status) return;
    check.isConfirmed = true;
    check.onResult(result);
  }
}

function scheduleOf(definition: CheckDefinition): HealthCheck {
  if (definition.kind === 'ttl') return { kind: 'ttl', ttlMs: definition.ttlMs };
  const { kind: name, intervalMs, rise, fall } = definition;
  return { kind: 'custom', name, intervalMs, timeoutMs: KERNEL_TIMEOUT_MS, rise, fall };
}

/**
 * Runs all checks in the registry, and stores their results, for one uninterrupted term of the elected checker.
 *
 * A monitor starts from the stored statuses, and gives every TTL its full time. Its writes are fenced by the election,
 * and conditional on the record, so they never undo a registration or a TTL report.
 */
import type { Compare, Core, TxnOperation } from '@quorate/cluster/core';
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { InstanceCheck } from '@quorate/patterns/discovery';
import type { RegistryEntry } from '../instance-table.ts';
import { reportKey } from '../keys.ts';
import { deleteInstance, isAt, putInstance } from '../record-writes.ts';
import type { RegistryView } from '../registry-view.ts';
import { type CheckDefinition, definitionFault } from './check-definition.ts';
import { CheckRunner, type CheckRunnerParts } from './check-runner.ts';
import type { CheckResult } from './probes.ts';

export interface CheckMonitorParts extends CheckRunnerParts {
  readonly core: Core;
  readonly registry: RegistryView;
  /** Holds while this node is the elected checker. */
  readonly fence: Compare;
  /** Whether the cluster has been available since the monitor started, so that instances were able to report. */
  readonly isUninterrupted: () => boolean;
}

interface MonitoredCheck {
  /** Changes when the check must be restarted. */
  readonly identity: string;
  readonly definition: CheckDefinition;
  /** A result that is not stored yet. */
  pending: CheckResult | undefined;
  criticalSince: Instant | undefined;
}

/** The interval at which failed writes are retried, and critical instances are deregistered. */
const SWEEP_MS = 1000;
const CONCURRENT_WRITES_MAX = 256;
const OUTPUT_LENGTH_MAX = 512;

const runnerId = (key: string, checkId: string): string => `${key}\0${checkId}`;

export class CheckMonitor implements Disposable {
  readonly #parts: CheckMonitorParts;
  readonly #runner: CheckRunner;
  readonly #subscription: Disposable;
  readonly #closing = new AbortController();
  /** By record key and check id. */
  readonly #checks = new Map<string, Map<string, MonitoredCheck>>();
  /** The keys of the records that are being written. */
  readonly #writing = new Set<string>();
  #sweepTimer: Disposable | undefined;

  constructor(parts: CheckMonitorParts) {
    this.#parts = parts;
    this.#runner = new CheckRunner(parts);
    this.#subscription = parts.registry.subscribe({
      changed: (keys) => {
        for (const key of keys) this.#reconcile(key);
      },
      reported: (key, checkId) =>
        this.#reconcile(key, ({ id, definition }) => definition['kind'] === 'ttl' && id === (checkId ?? id)),
    });
    const { all, nodes } = parts.registry.table;
    for (const { key } of [...all, ...nodes]) this.#reconcile(key);
    this.#sweep();
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#subscription[Symbol.dispose]();
    this.#runner[Symbol.dispose]();
    this.#sweepTimer?.[Symbol.dispose]();
  }

  /** Makes the running checks of an instance match its record. */
  #reconcile(key: string, mustRestart: (check: InstanceCheck) => boolean = () => false): void {
    const entry = this.#parts.registry.table.get(key);
    const before = this.#checks.get(key) ?? new Map<string, MonitoredCheck>();
    const after = new Map<string, MonitoredCheck>();
    for (const check of entry === undefined || entry.ttlMs !== undefined ? [] : entry.instance.checks) {
      const identity = JSON.stringify([entry!.createRevision, entry!.instance.address, check.definition]);
      const known = before.get(check.id)?.identity === identity ? before.get(check.id) : undefined;
      const agrees = known?.pending !== undefined || this.#runner.statusOf(runnerId(key, check.id)) === check.status;
      const monitored = known && agrees && !mustRestart(check) ? known : this.#start(entry!, check, identity);
      if (monitored === undefined) continue;
      const since = known?.criticalSince ?? this.#parts.env.clock.monotonic();
      monitored.criticalSince = check.status === 'critical' ? since : undefined;
      after.set(check.id, monitored);
    }
    for (const id of before.keys()) if (!after.has(id)) this.#runner.remove(runnerId(key, id));
    if (after.size === 0) this.#checks.delete(key);
    else this.#checks.set(key, after);
  }

  /** Returns undefined for a definition that this release cannot run. Its status then stays as it is. */
  #start({ key, instance }: RegistryEntry, check: InstanceCheck, identity: string): MonitoredCheck | undefined {
    const definition = check.definition as unknown as CheckDefinition;
    if (definitionFault(definition) !== undefined) return undefined;
    const monitored: MonitoredCheck = { identity, definition, pending: undefined, criticalSince: undefined };
    const onResult = ({ status, output }: CheckResult): void => {
      monitored.pending = { status, output: output.slice(0, OUTPUT_LENGTH_MAX) };
      void this.#write(key);
    };
    this.#runner.add(runnerId(key, check.id), { address: instance.address, definition, onResult }, check.status);
    return monitored;
  }

  #sweep(): void {
    const { clock, timers } = this.#parts.env;
    for (const key of this.#checks.keys()) void this.#write(key);
    this.#sweepTimer = timers.at(Instant.add(clock.monotonic(), SWEEP_MS), () => this.#sweep());
  }

  #checksOf(key: string): MonitoredCheck[] {
    return [...(this.#checks.get(key)?.values() ?? [])];
  }

  #isOverdue({ criticalSince, definition, pending }: MonitoredCheck): boolean {
    if (criticalSince === undefined || pending !== undefined) return false;
    return this.#parts.env.clock.monotonic() - criticalSince >= (definition.deregisterAfterMs ?? Infinity);
  }

  /** Stores an instance's pending results, or deregisters it. Whatever fails is retried by the next sweep. */
  async #write(key: string): Promise<void> {
    if (this.#writing.has(key) || this.#writing.size >= CONCURRENT_WRITES_MAX) return;
    if (!this.#checksOf(key).some((check) => check.pending !== undefined || this.#isOverdue(check))) return;
    const { registry, core, fence, isUninterrupted, env } = this.#parts;
    const { signal } = this.#closing;
    this.#writing.add(key);
    try {
      // This reveals any report that was acknowledged while this node lagged.
      await registry.sync();
      const entry = registry.table.get(key);
      if (entry === undefined || signal.aborted || !isUninterrupted()) return;
      const results = this.#checksOf(key).map((check) => ({ check, result: check.pending }));
      const success = this.#operationsFor(entry);
      if (success.length > 0) {
        const { record, report } = registry.revisionsOf(key);
        const isUnreported: Compare = { ...isAt(reportKey(entry.name), report + 1), result: 'less' };
        const compare = [fence, isAt(key, record), isUnreported];
        if (!(await core.write({ kind: 'txn', compare, success, failure: [] }, { signal })).succeeded) return;
        await registry.sync();
      }
      if (signal.aborted) return;
      for (const { check, result } of results) if (check.pending === result) check.pending = undefined;
      this.#reconcile(key);
    } catch (error) {
      env.log.debug('cannot store the result of a health check', { key, reason: reasonOf(error) });
    } finally {
      this.#writing.delete(key);
    }
  }

  #operationsFor(entry: RegistryEntry): TxnOperation[] {
    const { key, instance } = entry;
    if (this.#checksOf(key).some((check) => this.#isOverdue(check))) return deleteInstance(entry);
    const checks = instance.checks.map((check) => {
      const result = this.#checks.get(key)?.get(check.id)?.pending;
      // A new output alone is not worth waking every watcher, unless it is the check's first.
      return result === undefined || (result.status === check.status && check.output !== '')
        ? check
        : { ...check, ...result };
    });
    return checks.every((check, at) => check === instance.checks[at])
      ? []
      : [putInstance(key, { ...instance, checks })];
  }
}

/**
 * Elects one node to run the cluster's health checks.
 *
 *     standby --acquires CHECKER_KEY--> checking --loses it, or no checks are left--> standby
 *
 * The checker replaces its monitor after every interruption: a failed renewal, a pause or a change of leader. Instances
 * could not report during that time, so their TTLs start again. A cluster without checks writes nothing.
 */

import { toBytes } from '@quorate/cluster/client';
import type { Core } from '@quorate/cluster/core';
import type { Metric } from '@quorate/env';
import { repeat } from '@quorate/env/async';
import { type Instant, reasonOf } from '@quorate/patterns/base';
import { CHECKER_KEY } from '../keys.ts';
import { isAt } from '../record-writes.ts';
import type { DiscoveryEnv, RegistryView } from '../registry-view.ts';
import { CheckMonitor } from './check-monitor.ts';
import type { ProbePolicy } from './probe-policy.ts';
import { type Prober, probeOverNetwork } from './probes.ts';

/** Options of {@link HealthChecks}. */
export interface HealthChecksOptions {
  readonly registry: RegistryView;
  /** Decides which addresses may be probed. */
  readonly policy: ProbePolicy;
  /** Runs the probes. Default: the real network. */
  readonly prober?: Prober | undefined;
}

interface Election {
  readonly lease: number;
  /** The revision at which `CHECKER_KEY` was written. */
  readonly revision: number;
  renewedAt: Instant;
  monitor: { readonly running: CheckMonitor; readonly raftTerm: number } | undefined;
}

const LEASE_SECONDS = 4;
const STANDBY_MS = 250;
const RENEW_MS = 1000;
/** A longer gap between two renewals is an interruption. */
const GAP_MS_MAX = 2500;

/** This node's part in running the health checks of the registry. */
export class HealthChecks {
  readonly #env: DiscoveryEnv;
  readonly #core: Core;
  readonly #options: HealthChecksOptions;
  readonly #closing = new AbortController();
  readonly #probeCounts = { passing: 0, warning: 0, critical: 0 };
  /** Undefined on standby. */
  #election: Election | undefined;

  /** Starts in the background. `core` must not be restricted to a user's permissions. */
  constructor(env: DiscoveryEnv, core: Core, options: HealthChecksOptions) {
    this.#env = env;
    this.#core = core;
    this.#options = options;
    const delayMs = (): number => (this.#election === undefined ? STANDBY_MS : RENEW_MS);
    void this.#tick().then(() => repeat(env, delayMs, () => this.#tick(), this.#closing.signal));
  }

  /** Whether this node is running the checks now. */
  get isActive(): boolean {
    return this.#election?.monitor !== undefined;
  }

  /** Whether this node is the checker, and its probes by result. */
  get metrics(): Metric[] {
    return [
      {
        name: 'quorate_health_checker_active',
        help: 'Whether this node runs the health checks of registered services.',
        type: 'gauge',
        samples: [{ value: Number(this.isActive) }],
      },
      {
        name: 'quorate_health_probes_total',
        help: 'Health check probes that this node has run, by result.',
        type: 'counter',
        samples: Object.entries(this.#probeCounts).map(([status, value]) => ({ labels: { status }, value })),
      },
    ];
  }

  /** Stops checking, and lets another node take over immediately. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#resign();
  }

  async #tick(): Promise<void> {
    const { log } = this.#env;
    const { registry } = this.#options;
    try {
      if (!registry.isLoaded || !registry.table.hasChecks) await this.#resign();
      else if (this.#election === undefined) await this.#campaign();
      else await this.#renew(this.#election);
    } catch (error) {
      log.debug('the health checker cannot reach a majority', { reason: reasonOf(error) });
      this.#stopMonitor();
    }
  }

  /** Returns the revision of `CHECKER_KEY` on this node, or 0 if there is no checker. */
  async #holder(): Promise<number> {
    const { kvs } = await this.#core.range({ kind: 'range', key: toBytes(CHECKER_KEY) }, { serializable: true });
    return kvs[0]?.modRevision ?? 0;
  }

  async #campaign(): Promise<void> {
    if ((await this.#holder()) !== 0) return;
    const { signal } = this.#closing;
    const { id: lease } = await this.#core.grantLease({ id: 0, ttlSeconds: LEASE_SECONDS }, { signal });
    const put = { kind: 'put', key: toBytes(CHECKER_KEY), value: toBytes(this.#core.status.name), lease } as const;
    const request = { kind: 'txn', compare: [isAt(CHECKER_KEY, 0)], success: [put], failure: [] } as const;
    const { succeeded, revision } = await this.#core.write(request, { signal });
    // An unused lease expires by itself.
    if (!succeeded || signal.aborted) return;
    this.#env.log.info('this node now runs the health checks');
    this.#election = { lease, revision, renewedAt: this.#env.clock.monotonic(), monitor: undefined };
    await this.#renew(this.#election);
  }

  async #renew(election: Election): Promise<void> {
    const { signal } = this.#closing;
    const { registry, policy, prober = probeOverNetwork } = this.#options;
    const { ttlSeconds } = await this.#core.keepAlive(election.lease, { signal, timeoutMs: RENEW_MS });
    if (ttlSeconds === 0 || (await this.#holder()) !== election.revision) return this.#resign();
    if (signal.aborted) return;
    if (!this.#isUninterrupted(election)) this.#stopMonitor();
    election.renewedAt = this.#env.clock.monotonic();
    election.monitor ??= {
      raftTerm: this.#core.status.raft.term,
      running: new CheckMonitor({
        ...{ env: this.#env, core: this.#core, registry, policy, prober, probeCounts: this.#probeCounts },
        fence: isAt(CHECKER_KEY, election.revision),
        isUninterrupted: () => this.#isUninterrupted(election),
      }),
    };
  }

  #isUninterrupted({ monitor, renewedAt }: Election): boolean {
    return monitor?.raftTerm === this.#core.status.raft.term && this.#env.clock.monotonic() - renewedAt <= GAP_MS_MAX;
  }

  #stopMonitor(): void {
    if (this.#election === undefined) return;
    this.#election.monitor?.running[Symbol.dispose]();
    this.#election.monitor = undefined;
  }

  async #resign(): Promise<void> {
    const election = this.#election;
    if (election === undefined) return;
    this.#stopMonitor();
    this.#election = undefined;
    // If this fails, the lease expires.
    await this.#core.write({ kind: 'lease-revoke', id: election.lease }, { timeoutMs: RENEW_MS }).catch(() => {});
  }
}

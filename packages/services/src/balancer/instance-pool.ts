/**
 * The instances among which one service's requests are balanced, with their latency and health as this process sees
 * them. It connects the kernels of `patterns/discovery`. An endpoint is an address, so its keys and its history survive
 * a new registration. Pure except for `random`.
 */
import { Instant, type RandomNumber, randomBelow } from '@quorate/patterns/base';
import { ShuffleShards } from '@quorate/patterns/cells';
import {
  type Candidates,
  Endpoints,
  HashPicker,
  NO_SLOT,
  OutlierDetector,
  type OutlierEffect,
  PeakEwma,
  type Picker,
  type RequestResult,
  SlowStart,
  TwoChoices,
  ZoneAware,
} from '@quorate/patterns/discovery';
import { hashKey, Rendezvous } from '@quorate/patterns/partitioning';
import type { MeshSettings, RoutingOptions } from '../options.ts';
import { type ListedInstance, weightOf } from '../registry/listing.ts';
import { authorityOf } from '../registry/service-name.ts';

/** An instance that can be picked. */
export interface Target {
  readonly slot: number;
  readonly authority: string;
  readonly instance: ListedInstance;
}

export interface PickOptions extends RoutingOptions {
  /** A connection counts as load only until it is established, so connections are spread by weight alone. */
  readonly isConnection?: boolean;
}

export const INSTANCES_MAX = 1024;
/** Short, so that an instance is tried again within seconds of a slow response. */
const LATENCY_DECAY_MS = 2000;
/** A failure counts as a slow response. Otherwise an instance that fails quickly would attract traffic. */
const FAILURE_LATENCY_MS = 1000;
/** So that a fault in the caller or in a shared dependency cannot eject every instance. */
const EJECTED_MAX_PERCENT = 50;

export class InstancePool {
  readonly #random: RandomNumber;
  readonly #settings: MeshSettings;
  readonly #onEjection: () => void;
  readonly #endpoints = new Endpoints({ endpointsMax: INSTANCES_MAX });
  readonly #latency = new PeakEwma(this.#endpoints, { decayMs: LATENCY_DECAY_MS });
  readonly #outliers: OutlierDetector;
  readonly #slowStart: SlowStart | undefined;
  readonly #forRequests: Picker;
  readonly #forConnections: Picker;
  readonly #zonePickers: ZoneAware[] = [];
  /** By slot. */
  readonly #targets = new Map<number, Target>();
  /** The slots whose latest request failed. */
  readonly #failing = new Set<number>();
  readonly #effects: OutlierEffect[] = [];
  /** The ids of all instances at the last update. */
  #ids = new Set<string>();
  /** Both are built on first use after a change. */
  #hashes: HashPicker | undefined;
  #shards: ShuffleShards | undefined;

  constructor(random: RandomNumber, settings: MeshSettings, now: Instant, onEjection: () => void) {
    this.#random = random;
    this.#settings = settings;
    this.#onEjection = onEjection;
    this.#outliers = new OutlierDetector(random, INSTANCES_MAX, now, {
      consecutiveGatewayFailure: settings.ejectAfter,
      // A request can cause a 500 on any instance, so those count only in the comparison of success rates.
      enforcePercent: { 'consecutive-5xx': 0, 'consecutive-gateway-failure': 100 },
      baseEjectionMs: settings.ejectionMs,
      maxEjectionMs: 10 * settings.ejectionMs,
      intervalMs: Math.min(10_000, settings.ejectionMs),
      maxEjectionPercent: EJECTED_MAX_PERCENT,
    });
    this.#slowStart = settings.slowStartMs > 0 ? new SlowStart({ windowMs: settings.slowStartMs }) : undefined;
    this.#forRequests = this.#picker(2);
    this.#forConnections = this.#picker(1);
  }

  get size(): number {
    return this.#targets.size;
  }

  get ejected(): number {
    return this.#outliers.ejected;
  }

  /** Whether the latest request to every instance failed. */
  get isAllFailing(): boolean {
    return this.#failing.size === this.#targets.size;
  }

  /** Replaces the instances, all of which must be usable. Returns whether one of them is new. */
  update(instances: readonly ListedInstance[], now: Instant): boolean {
    const wanted = new Map(instances.map((instance) => [authorityOf(instance), instance]));
    for (const target of this.#targets.values()) if (!wanted.has(target.authority)) this.#remove(target);
    // The instances that a client finds at its start are presumably warm.
    const since = this.#targets.size === 0 ? Instant.add(now, -this.#settings.slowStartMs) : now;
    for (const [authority, instance] of wanted) {
      const slot = this.#endpoints.add({ id: authority, weight: weightOf(instance), zone: instance.zone }, since);
      if (slot === NO_SLOT) continue;
      if (!this.#targets.has(slot)) this.#outliers.add(slot);
      this.#targets.set(slot, { slot, authority, instance });
    }
    const added = instances.filter(({ id }) => !this.#ids.has(id));
    for (const instance of added) this.#forgive(this.#endpoints.slotOf(authorityOf(instance)), now);
    this.#ids = new Set(instances.map(({ id }) => id));
    // Callers are not registered, so they are assumed to be spread evenly over the zones.
    const zones = new Map([this.#settings, ...instances].map(({ zone }) => [zone, 1]));
    for (const picker of this.#zonePickers) picker.callersAre(zones);
    this.#hashes = undefined;
    this.#shards = undefined;
    return added.length > 0;
  }

  /** Picks an instance that is not among the addresses `tried`. Returns undefined if there is none. */
  pick(options: PickOptions, tried: readonly string[], now: Instant): Target | undefined {
    if (this.#targets.size === 0) return undefined;
    if (now >= this.#outliers.deadline) {
      this.#outliers.tick(now, this.#effects);
      this.#applyEffects(now);
    }
    if (options.tenant !== undefined) return this.#leastLoaded(this.#shardOf(options.tenant), tried, now);
    const picker = options.isConnection === true ? this.#forConnections : this.#forRequests;
    const slot =
      options.affinity === undefined ? this.#rampedUp(picker.pick(now), now) : this.#ownerOf(options.affinity);
    const target = this.#targets.get(slot);
    if (target !== undefined && !tried.includes(target.authority)) return target;
    return this.#leastLoaded([...this.#targets.values()], tried, now);
  }

  begin({ slot }: Target, now: Instant): void {
    this.#latency.begin(slot, now);
  }

  /** Ends a request. `result` is undefined if the outcome says nothing about the instance. */
  end({ slot }: Target, result: RequestResult | undefined, beganAt: Instant, now: Instant): void {
    const costMs = this.#latency.costMs(slot, now);
    // A cancelled request shows only that the latency is at least its duration.
    if (result === undefined && now - beganAt < costMs) return this.#endpoints.end(slot);
    const latencyMs = Math.max(now - beganAt, penaltyMs(result, costMs));
    this.#latency.end(slot, Instant.add(now, -latencyMs), now);
    if (result === undefined || !this.#targets.has(slot)) return;
    if (result === 'success' || result === 'server-error') this.#failing.delete(slot);
    else this.#failing.add(slot);
    this.#outliers.record(slot, result, now, this.#effects);
    this.#applyEffects(now);
  }

  #picker(choices: number): Picker {
    const { zone } = this.#settings;
    const endpoints = this.#endpoints;
    const pickerOf = (candidates: Candidates): Picker =>
      new TwoChoices(this.#random, { endpoints, candidates, choices, metric: this.#latency });
    if (zone === '') return pickerOf(endpoints.candidates);
    const picker = new ZoneAware(this.#random, { endpoints, zone, pickerOf, endpointsMin: 1 });
    this.#zonePickers.push(picker);
    return picker;
  }

  /**
   * Passes part of a new instance's traffic to an older one in its zone. This follows the pick, because among few
   * instances every sample includes the new one, which then wins for being idle.
   */
  #rampedUp(slot: number, now: Instant): number {
    const [endpoints, slowStart] = [this.#endpoints, this.#slowStart];
    const since = endpoints.warmSince(slot);
    if (slowStart === undefined || now - since >= slowStart.windowMs) return slot;
    const costMaxMs = FAILURE_LATENCY_MS + 2 * this.#latency.costMs(slot, now);
    const isAlternative = (other: number): boolean =>
      endpoints.warmSince(other) < since &&
      endpoints.zoneOf(other) === endpoints.zoneOf(slot) &&
      !this.#failing.has(other) &&
      this.#latency.costMs(other, now) < costMaxMs;
    const older = this.#leastLoaded(
      [...this.#targets.values()].filter((each) => isAlternative(each.slot)),
      [],
      now,
    );
    if (older === undefined) return slot;
    const share = slowStart.factor(now - since) / slowStart.factor(now - endpoints.warmSince(older.slot));
    return this.#random() < share ? slot : older.slot;
  }

  #ownerOf(key: string): number {
    this.#hashes ??= new HashPicker({
      endpoints: this.#endpoints,
      placement: Rendezvous.of(
        [...this.#targets.values()].map(({ authority, instance }) => ({ id: authority, weight: weightOf(instance) })),
      ),
    });
    return this.#hashes.pick(hashKey(key));
  }

  /** A tenant never leaves its shard, even if all of it fails: the tenant's own requests may be the cause. */
  #shardOf(tenant: string): Target[] {
    this.#shards ??= ShuffleShards.of(
      this.#endpoints.ids.map((id) => ({ id })),
      { perZone: Math.min(this.#settings.shardSize, this.#targets.size) },
    );
    return this.#shards.handOf(tenant).map((id) => this.#targets.get(this.#endpoints.slotOf(id))!);
  }

  /** An ejected instance is the last resort. */
  #leastLoaded(targets: readonly Target[], tried: readonly string[], now: Instant): Target | undefined {
    const untried = targets.filter(({ authority }) => !tried.includes(authority));
    const admitted = untried.filter(({ slot }) => !this.#outliers.isEjected(slot));
    const choices = admitted.length > 0 ? admitted : untried;
    if (choices.length === 0) return undefined;
    const first = choices[randomBelow(this.#random, choices.length)]!;
    return choices.reduce((best, each) => (this.#latency.isLess(each.slot, best.slot, now) ? each : best), first);
  }

  #remove({ slot, authority }: Target): void {
    this.#outliers.remove(slot);
    this.#failing.delete(slot);
    this.#targets.delete(slot);
    this.#endpoints.remove(authority);
  }

  /** A process that has restarted on the same address does not inherit its predecessor's ejection. */
  #forgive(slot: number, now: Instant): void {
    this.#failing.delete(slot);
    this.#outliers.checkPassed(slot, now, this.#effects);
    this.#applyEffects(now);
  }

  #applyEffects(now: Instant): void {
    if (this.#effects.length === 0) return;
    for (const { kind, slot } of this.#effects.splice(0)) {
      if (kind === 'spared') continue;
      // Unlike `setEjected`, this restarts slow start on readmission.
      this.#endpoints.setHealthy(slot, kind === 'readmit', now);
      if (kind === 'eject') this.#onEjection();
    }
  }
}

/** One 500 may be the request's fault, so its penalty starts small and doubles with each further one. */
function penaltyMs(result: RequestResult | undefined, costMs: number): number {
  if (result === undefined || result === 'success') return 0;
  return result === 'server-error' ? Math.min(2 * costMs, FAILURE_LATENCY_MS) : FAILURE_LATENCY_MS;
}

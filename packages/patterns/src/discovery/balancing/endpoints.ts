/**
 * The endpoints of a load balancer, with their outstanding requests and availability. Each endpoint has a slot: a small
 * integer that indexes the arrays of per-endpoint state, so that picking allocates nothing.
 *
 *     absent --add--> available --remove--> leaving --its last request ends--> absent
 *                      |      ^
 *        unhealthy or  |      |  healthy and readmitted,
 *             ejected  v      |  or panic mode
 *                    unavailable
 *
 * A removed endpoint keeps its slot until its last request ends, so a completion is never attributed to the slot's next
 * occupant. Pure; O(1), except that entering or leaving panic mode is O(endpoints).
 */

import { assert, type Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { isPanic, PANIC_SHARE_DEFAULT } from '../health/panic-threshold.ts';
import { Candidates } from './candidates.ts';

export interface Endpoint {
  readonly id: string;
  /** Relative capacity, greater than 0. Default 1. */
  readonly weight?: number;
  /** The availability zone. Endpoints without one share a default zone. */
  readonly zone?: string;
}

export interface EndpointsOptions {
  /** Maximum number of endpoints, including those that are leaving. Default 1,024. */
  readonly endpointsMax?: number;
  /** Maximum number of distinct zones. Further zones map to the default zone. Default 32. */
  readonly zonesMax?: number;
  /** If the healthy fraction falls below this, all endpoints become candidates. 0 disables it. Default 0.5. */
  readonly panicShare?: number;
}

/** Returned in place of a slot when there is none. */
export const NO_SLOT = -1;

const PRESENT = 1;
const UNHEALTHY = 2;
const EJECTED = 4;
const LEAVING = 8;

/** The endpoints of a load balancer, with their health and outstanding requests. */
export class Endpoints {
  readonly endpointsMax: number;
  /** The slots that can be picked, across all zones. */
  readonly candidates: Candidates;
  readonly #panicShare: number;
  readonly #zonesMax: number;
  readonly #ids: (string | undefined)[] = [];
  readonly #zones: string[] = [];
  readonly #slots = new Map<string, number>();
  readonly #byZone = new Map<string, Candidates>();
  readonly #free: number[] = [];
  readonly #flags: Uint8Array;
  readonly #pending: Int32Array;
  readonly #weights: Float64Array;
  readonly #warmSince: Float64Array;
  readonly #generations: Uint32Array;
  #present = 0;
  #healthy = 0;
  #nonUnitWeights = 0;
  #isPanicking = false;

  constructor(options: EndpointsOptions = {}) {
    const { endpointsMax = 1024, zonesMax = 32, panicShare = PANIC_SHARE_DEFAULT } = options;
    assert(Number.isInteger(endpointsMax) && endpointsMax > 0, `endpointsMax must be > 0, not ${endpointsMax}`);
    assert(Number.isInteger(zonesMax) && zonesMax > 0, `zonesMax must be > 0, not ${zonesMax}`);
    assert(panicShare >= 0 && panicShare <= 1, `panicShare must be within 0 and 1, not ${panicShare}`);
    this.endpointsMax = endpointsMax;
    this.#panicShare = panicShare;
    this.#zonesMax = zonesMax;
    this.candidates = new Candidates(endpointsMax);
    this.#flags = new Uint8Array(endpointsMax);
    this.#pending = new Int32Array(endpointsMax);
    this.#weights = new Float64Array(endpointsMax).fill(1);
    this.#warmSince = new Float64Array(endpointsMax);
    this.#generations = new Uint32Array(endpointsMax);
  }

  /** Number of endpoints, excluding those that are leaving. */
  get size(): number {
    return this.#present;
  }

  /** Number of endpoints that are not unhealthy, ejected or leaving. */
  get healthy(): number {
    return this.#healthy;
  }

  /** Whether so few endpoints are healthy that health is ignored. */
  get isPanicking(): boolean {
    return this.#isPanicking;
  }

  /** Whether any endpoint has a weight other than 1. */
  get isWeighted(): boolean {
    return this.#nonUnitWeights > 0;
  }

  /** A new array with the ids of the endpoints that are not leaving. */
  get ids(): string[] {
    return [...this.#slots].filter(([, slot]) => (this.#flags[slot]! & LEAVING) === 0).map(([id]) => id);
  }

  get zones(): Iterable<string> {
    return this.#byZone.keys();
  }

  /** Returns a live view of a zone's candidates, or undefined if no endpoint was ever in that zone. */
  candidatesOf(zone: string): Candidates | undefined {
    return this.#byZone.get(zone);
  }

  /** Returns the endpoint's slot, or `NO_SLOT` if it is unknown or leaving. */
  slotOf(id: string): number {
    const slot = this.#slots.get(id);
    return slot === undefined || (this.#flags[slot]! & LEAVING) !== 0 ? NO_SLOT : slot;
  }

  /** Returns the id in a slot, even if the endpoint is leaving. */
  idOf(slot: number): string {
    const id = this.#ids[slot];
    assert(id !== undefined, `slot ${slot} has no endpoint`);
    return id;
  }

  zoneOf(slot: number): string {
    return this.#zones[slot]!;
  }

  pendingOf(slot: number): number {
    return this.#pending[slot]!;
  }

  weightOf(slot: number): number {
    return this.#weights[slot]!;
  }

  /** When the endpoint was added or last became healthy. Slow start is measured from this time. */
  warmSince(slot: number): number {
    return this.#warmSince[slot]!;
  }

  /** A number that distinguishes successive occupants of a slot. */
  generationOf(slot: number): number {
    return this.#generations[slot]!;
  }

  /**
   * Adds an endpoint and returns its slot, or `NO_SLOT` if the set is full. For an existing id, updates the weight and
   * zone and keeps the other state.
   */
  add(endpoint: Endpoint, now: Instant): number {
    expectTime(now);
    const { id, weight = 1, zone = '' } = endpoint;
    assert(weight > 0 && weight < Number.POSITIVE_INFINITY, `the weight of ${id} must be > 0, not ${weight}`);
    const known = this.#slots.get(id);
    const slot = known ?? this.#free.pop() ?? this.#ids.length;
    if (slot === this.endpointsMax) return NO_SLOT;
    if (known !== undefined) this.#withdraw(slot);
    if (known === undefined || (this.#flags[slot]! & LEAVING) !== 0) {
      this.#flags[slot] = PRESENT;
      this.#warmSince[slot] = now;
      this.#present += 1;
      this.#healthy += 1;
    }
    if (known === undefined) this.#generations[slot] = this.#generations[slot]! + 1;
    this.#slots.set(id, slot);
    this.#ids[slot] = id;
    this.#zones[slot] = this.#knownZone(zone);
    this.#setWeight(slot, weight);
    this.#settle(slot);
    return slot;
  }

  /** Removes the endpoint from the candidates. Does nothing if it is unknown. */
  remove(id: string): void {
    const slot = this.slotOf(id);
    if (slot === NO_SLOT) return;
    this.#withdraw(slot);
    this.#present -= 1;
    if (this.#isHealthy(slot)) this.#healthy -= 1;
    this.#flags[slot] = PRESENT | LEAVING;
    this.#settle(slot);
    if (this.#pending[slot] === 0) this.#release(slot);
  }

  /** Sets the health reported by checks or the registry. Recovery restarts slow start. */
  setHealthy(slot: number, healthy: boolean, now: Instant): void {
    expectTime(now);
    if (healthy && (this.#flags[slot]! & UNHEALTHY) !== 0) this.#warmSince[slot] = now;
    this.#mark(slot, UNHEALTHY, !healthy);
  }

  /** Sets whether outlier detection has ejected the endpoint. */
  setEjected(slot: number, ejected: boolean): void {
    this.#mark(slot, EJECTED, ejected);
  }

  /** Records the start of a request. */
  begin(slot: number): void {
    this.#pending[slot] = this.#pending[slot]! + 1;
  }

  /** Records the end of a request, whatever its outcome. Call it once per `begin`. */
  end(slot: number): void {
    assert(this.#pending[slot]! > 0, 'end() was called without a matching begin()');
    this.#pending[slot] = this.#pending[slot]! - 1;
    if (this.#pending[slot] === 0 && (this.#flags[slot]! & LEAVING) !== 0) this.#release(slot);
  }

  #isHealthy(slot: number): boolean {
    return this.#flags[slot] === PRESENT;
  }

  #mark(slot: number, flag: number, on: boolean): void {
    const before = this.#flags[slot]!;
    const after = on ? before | flag : before & ~flag;
    if ((before & LEAVING) !== 0 || (before & PRESENT) === 0 || after === before) return;
    this.#flags[slot] = after;
    if (before === PRESENT) this.#healthy -= 1;
    if (after === PRESENT) this.#healthy += 1;
    this.#settle(slot);
  }

  /** Updates whether the slot is a candidate. Updates all slots if panic mode starts or ends. */
  #settle(slot: number): void {
    const panics = isPanic(this.#healthy, this.#present, this.#panicShare);
    if (panics === this.#isPanicking) return this.#place(slot);
    this.#isPanicking = panics;
    for (let each = 0; each < this.#ids.length; each++) this.#place(each);
  }

  #place(slot: number): void {
    const flags = this.#flags[slot]!;
    const wanted = this.#isPanicking ? (flags & PRESENT) !== 0 && (flags & LEAVING) === 0 : flags === PRESENT;
    if (wanted === this.candidates.has(slot)) return;
    const zone = this.#byZone.get(this.#zones[slot]!)!;
    if (wanted) {
      this.candidates.add(slot);
      zone.add(slot);
    } else {
      this.candidates.remove(slot);
      zone.remove(slot);
    }
  }

  #withdraw(slot: number): void {
    if (!this.candidates.has(slot)) return;
    this.candidates.remove(slot);
    this.#byZone.get(this.#zones[slot]!)!.remove(slot);
  }

  #knownZone(zone: string): string {
    if (this.#byZone.has(zone)) return zone;
    const known = this.#byZone.size < this.#zonesMax ? zone : '';
    if (!this.#byZone.has(known)) this.#byZone.set(known, new Candidates(this.endpointsMax));
    return known;
  }

  #setWeight(slot: number, weight: number): void {
    if (this.#weights[slot] !== 1) this.#nonUnitWeights -= 1;
    if (weight !== 1) this.#nonUnitWeights += 1;
    this.#weights[slot] = weight;
  }

  #release(slot: number): void {
    this.#slots.delete(this.#ids[slot]!);
    this.#ids[slot] = undefined;
    this.#flags[slot] = 0;
    this.#setWeight(slot, 1);
    this.#free.push(slot);
  }
}

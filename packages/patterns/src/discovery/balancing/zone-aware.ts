/** Options for `ZoneAware`, which selects a zone with `planZoneRouting` and then delegates to that zone's picker. */
import { assert, type Instant, type RandomNumber } from '../../base/index.ts';
import type { Candidates } from './candidates.ts';
import { type Endpoints, NO_SLOT } from './endpoints.ts';
import type { Picker } from './load-metric.ts';
import { pickZone, planZoneRouting, type ZoneAmounts, type ZonePlan } from './zone-routing.ts';

export interface ZoneAwareOptions {
  readonly endpoints: Endpoints;
  /** The caller's own zone. */
  readonly zone: string;
  /** Creates the picker for a set of candidates: one zone, or all zones. */
  readonly pickerOf: (candidates: Candidates) => Picker;
  /** Zones are ignored with fewer endpoints than this. Default 6, as in Envoy. */
  readonly endpointsMin?: number;
}

/** A load balancer that prefers the local zone. */
export class ZoneAware implements Picker {
  readonly #random: RandomNumber;
  readonly #options: ZoneAwareOptions;
  readonly #endpointsMin: number;
  readonly #overall: Picker;
  readonly #pickers = new Map<string, Picker>();
  #callers: ZoneAmounts;
  #plan: ZonePlan = { localShare: 1, others: [] };
  #planOf = -1;

  /** Until `callersAre` is called, all callers are assumed to be in the local zone. */
  constructor(random: RandomNumber, options: ZoneAwareOptions) {
    const { endpointsMin = 6 } = options;
    assert(endpointsMin >= 1, `endpointsMin must be >= 1, not ${endpointsMin}`);
    this.#random = random;
    this.#options = options;
    this.#endpointsMin = endpointsMin;
    this.#overall = options.pickerOf(options.endpoints.candidates);
    this.#callers = new Map([[options.zone, 1]]);
  }

  /** Sets the number of calling instances in each zone. */
  callersAre(callers: ZoneAmounts): void {
    this.#callers = new Map(callers);
    this.#planOf = -1;
  }

  /** The current routing plan. */
  get plan(): ZonePlan {
    const { candidates } = this.#options.endpoints;
    if (this.#planOf !== candidates.version) {
      this.#plan = planZoneRouting(this.#options.zone, this.#callers, this.#capacities());
      this.#planOf = candidates.version;
    }
    return this.#plan;
  }

  /** Picks a slot. Zones are ignored in panic mode or with fewer than `endpointsMin` candidates. */
  pick(now: Instant): number {
    const { endpoints, zone } = this.#options;
    if (endpoints.isPanicking || endpoints.candidates.size < this.#endpointsMin) return this.#overall.pick(now);
    const { plan } = this;
    return this.#pickerIn(plan.localShare === 1 ? zone : pickZone(plan, zone, this.#random())).pick(now);
  }

  #pickerIn(zone: string): Picker {
    let picker = this.#pickers.get(zone);
    if (picker === undefined) {
      const candidates = this.#options.endpoints.candidatesOf(zone);
      if (candidates === undefined) return EMPTY_PICKER;
      picker = this.#options.pickerOf(candidates);
      this.#pickers.set(zone, picker);
    }
    return picker;
  }

  #capacities(): ZoneAmounts {
    const { endpoints } = this.#options;
    const capacities = new Map<string, number>();
    for (let place = 0; place < endpoints.candidates.size; place++) {
      const slot = endpoints.candidates.at(place);
      const zone = endpoints.zoneOf(slot);
      capacities.set(zone, (capacities.get(zone) ?? 0) + endpoints.weightOf(slot));
    }
    return capacities;
  }
}

const EMPTY_PICKER: Picker = { pick: () => NO_SLOT };

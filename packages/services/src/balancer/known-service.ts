import { noInstances } from '../errors.ts';
import { isUsable, type ListedInstance } from '../registry/listing.ts';
import { Balancer, type BalancerContext, type Route } from './balancer.ts';
import type { PickOptions } from './instance-pool.ts';
import { ServiceCounters } from './service-counters.ts';

/** A service that this process calls: its instances, and a balancer for each tag that requests have asked for. */
export class KnownService {
  readonly name: string;
  readonly counters: ServiceCounters = new ServiceCounters();
  readonly #context: BalancerContext;
  /** The key `undefined` stands for all instances. Invariant: every balancer has an instance, which bounds the map. */
  readonly #balancers = new Map<string | undefined, Balancer>();
  #instances: readonly ListedInstance[] = [];

  constructor(context: BalancerContext, name: string) {
    this.#context = context;
    this.name = name;
  }

  get instances(): readonly ListedInstance[] {
    return this.#instances;
  }

  get ejected(): number {
    return Math.max(0, ...[...this.#balancers.values()].map(({ pool }) => pool.ejected));
  }

  update(instances: readonly ListedInstance[]): void {
    this.#instances = instances;
    for (const [tag, balancer] of this.#balancers) {
      const usable = this.#usable(tag);
      balancer.update(usable);
      if (usable.length === 0) this.#balancers.delete(tag);
    }
  }

  route(options: PickOptions): Route {
    return (this.#balancers.get(options.tag) ?? this.#createBalancer(options.tag)).route(options);
  }

  #createBalancer(tag: string | undefined): Balancer {
    const usable = this.#usable(tag);
    if (usable.length === 0) {
      this.counters.refusals['no-instances']++;
      throw noInstances(this.name, tag);
    }
    const balancer = new Balancer(this.#context, this.name, this.counters);
    balancer.update(usable);
    this.#balancers.set(tag, balancer);
    return balancer;
  }

  #usable(tag: string | undefined): ListedInstance[] {
    return this.#instances.filter((each) => isUsable(each) && (tag === undefined || each.tags.includes(tag)));
  }
}

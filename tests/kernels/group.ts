import { Instant, type Kernel } from '@quorate/patterns/base';

/** An input for the member `to`. Without `to`, it is a tick for every member whose deadline has passed. */
export interface AtMember<I> {
  readonly to?: string;
  readonly input: I;
}

export interface FromMember<E> {
  readonly from: string;
  readonly effect: E;
}

/**
 * Combines several communicating members into one kernel. Each member can be paused or removed while the others run.
 */
export class Group<I, E> implements Kernel<AtMember<I>, FromMember<E>> {
  readonly #members = new Map<string, Kernel<I, E>>();
  readonly #tick: I;
  readonly #paused = new Map<string, { readonly until: number; readonly unread: I[] }>();
  readonly #out: E[] = [];

  constructor(tick: I) {
    this.#tick = tick;
  }

  /** Adds a member. An existing member with the same name is replaced, as in a crash and restart. */
  add(name: string, kernel: Kernel<I, E>): void {
    this.#members.set(name, kernel);
    this.#paused.delete(name);
  }

  remove(name: string): void {
    this.#members.delete(name);
    this.#paused.delete(name);
  }

  has(name: string): boolean {
    return this.#members.has(name);
  }

  /** Pauses a member. Its timers and inputs are held back until the time `until`. */
  pause(name: string, until: number): void {
    if (this.has(name) && !this.#paused.has(name)) this.#paused.set(name, { until, unread: [] });
  }

  /** Ends all pauses at `now`. */
  resume(now: number): void {
    for (const [name, { unread }] of this.#paused) this.#paused.set(name, { until: now, unread });
  }

  get deadline(): Instant | undefined {
    let next = Number.POSITIVE_INFINITY;
    for (const [name, { deadline }] of this.#members)
      next = Math.min(next, this.#paused.get(name)?.until ?? deadline ?? next);
    return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
  }

  step({ to, input }: AtMember<I>, now: Instant, out: FromMember<E>[]): void {
    if (to !== undefined) return this.#deliver(to, input, now, out);
    for (const [name, kernel] of this.#members) {
      const paused = this.#paused.get(name);
      if (paused !== undefined && !(now >= paused.until)) continue;
      this.#paused.delete(name);
      // The negated comparison lets a NaN time reach every member. An overdue timer fires before the queued inputs.
      if (kernel.deadline !== undefined && !(now < kernel.deadline)) this.#deliver(name, this.#tick, now, out);
      for (const unread of paused?.unread ?? []) this.#deliver(name, unread, now, out);
    }
  }

  #deliver(name: string, input: I, now: Instant, out: FromMember<E>[]): void {
    const paused = this.#paused.get(name);
    if (paused !== undefined) return void paused.unread.push(input);
    this.#members.get(name)?.step(input, now, this.#out);
    for (const effect of this.#out.splice(0)) out.push({ from: name, effect });
  }
}

/** A network that can be partitioned into two sides until `heal` is called. */
export class Network {
  #partition: ReadonlySet<string> = new Set();

  partition(members: readonly string[]): void {
    this.#partition = new Set(members);
  }

  heal(): void {
    this.#partition = new Set();
  }

  connects(one: string, other: string): boolean {
    return this.#partition.has(one) === this.#partition.has(other);
  }
}

/** Injects one random fault event: partitions the network, heals it, or pauses a member. */
export function injectFault(
  group: Group<never, unknown> | Group<unknown, unknown>,
  network: Network,
  names: readonly string[],
  now: number,
  random: (bound: number) => number,
): void {
  const choice = random(3);
  if (choice === 0) network.partition(names.filter(() => random(2) === 0));
  else if (choice === 1) network.heal();
  else group.pause(names[random(names.length)]!, now + random(60_000));
}

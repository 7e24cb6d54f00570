/**
 * Keeps a service usable when the registry forgets live instances, as after a restart without persistence, or when the
 * instances cannot renew their leases.
 *
 * An instance that shuts down announces it by draining, and one without a lease is only removed on purpose. Any other
 * instance that vanishes may still be alive. It is remembered, and used only while no listed instance is usable.
 *
 * Pure: no clock, no timers.
 */
import { isUsable, type ListedInstance } from './listing.ts';
import { authorityOf } from './service-name.ts';

const VANISHED_MAX = 1024;

export class LastKnown {
  readonly #retainMs: number;
  /** By address, oldest first. */
  readonly #vanished = new Map<string, { readonly instance: ListedInstance; until: number }>();
  #listed: readonly ListedInstance[] = [];

  constructor(retainMs: number) {
    this.#retainMs = retainMs;
  }

  /** Whether `instances` includes some that the registry no longer lists. */
  get isRetaining(): boolean {
    return this.#vanished.size > 0 && !this.#listed.some(isUsable);
  }

  get instances(): readonly ListedInstance[] {
    if (!this.isRetaining) return this.#listed;
    return [...this.#listed, ...[...this.#vanished.values()].map(({ instance }) => instance)];
  }

  /** Records what the registry lists. */
  update(listed: readonly ListedInstance[], now: number): void {
    this.expire(now);
    for (const instance of this.#listed) {
      if (instance.node !== '' || !isUsable(instance)) continue;
      this.#vanished.set(authorityOf(instance), {
        instance: { ...instance, stale: true },
        until: now + this.#retainMs,
      });
    }
    for (const instance of listed) this.#vanished.delete(authorityOf(instance));
    for (const address of this.#vanished.keys())
      if (this.#vanished.size > VANISHED_MAX || this.#retainMs === 0) this.#vanished.delete(address);
    this.#listed = listed;
  }

  /** Forgets the instances that have had their time to register again. Returns whether there were any. */
  expire(now: number): boolean {
    const { size } = this.#vanished;
    for (const [address, { until }] of this.#vanished) if (until <= now) this.#vanished.delete(address);
    return this.#vanished.size < size;
  }

  /** Restarts the retention, because no instance can register while the registry is unreachable. */
  extend(now: number): void {
    for (const each of this.#vanished.values()) each.until = now + this.#retainMs;
  }
}

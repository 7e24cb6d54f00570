/**
 * Checks lease safety and liveness. A lease must not expire while its holder, by its own clock, considers it valid
 * (Gray and Cheriton, "Leases", SOSP 1989, section 2). A lease that is not renewed must eventually expire.
 */
import type { Lease } from '@quorate/cluster/client';
import type { ReferenceLease, ReferenceStore } from '../oracle/reference-store.ts';
import type { Violations } from '../violations.ts';

export class LeaseCheck {
  readonly #violations: Violations;
  readonly #held = new Map<number, Lease>();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  granted(lease: Lease): void {
    this.#held.set(lease.id, lease);
  }

  /** Called when the expiry of a lease is committed. */
  expired({ id, ttlSeconds }: ReferenceLease): void {
    const lease = this.#held.get(id);
    if (lease === undefined || !lease.alive) return;
    const left = lease.remainingMs.toFixed(1);
    const what = `lease ${id} (TTL ${ttlSeconds} s) expired while its holder considered it valid for another ${left} ms`;
    this.#violations.report('lease-safety', what);
  }

  /** Returns the leases that still exist although they are no longer renewed. */
  unexpiredLeases(reference: ReferenceStore): readonly number[] {
    return [...reference.leases.keys()].filter((id) => this.#held.get(id)?.alive !== true);
  }
}

import type { HeldLease, LeaseStore } from './backend.ts';

/** Collects all pages of `heldPart` into the result that `held` would return. */
export async function allHeld(leases: LeaseStore, prefix: string): Promise<readonly HeldLease[]> {
  const byName = new Map<string, HeldLease>();
  let from: string | undefined;
  do {
    const { held, next } = await leases.heldPart!(prefix, from);
    for (const lease of held) byName.set(lease.name, lease);
    from = next;
  } while (from !== undefined);
  return [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

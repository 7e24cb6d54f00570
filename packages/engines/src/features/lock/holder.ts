import type { LeaseStore } from '../../ports/backend.ts';

/** Returns the current holder's token. */
export async function holderOf(leases: LeaseStore, name: string): Promise<bigint | 'nobody'> {
  if (leases.holder !== undefined) return (await leases.holder(name)) ?? 'nobody';
  return (await leases.held(name)).find((each) => each.name === name)?.token ?? 'nobody';
}

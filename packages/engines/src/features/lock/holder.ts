import type { LeaseStore } from '../../ports/backend.ts';

/** Returns the current holder's token, or `unknown` if the backend cannot report it. */
export async function holderOf(leases: LeaseStore, name: string): Promise<bigint | 'nobody' | 'unknown'> {
  if (leases.holder !== undefined) return (await leases.holder(name)) ?? 'nobody';
  if (leases.held === undefined) return 'unknown';
  return (await leases.held(name)).find((each) => each.name === name)?.token ?? 'nobody';
}

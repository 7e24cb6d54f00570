import { readRecords } from '../../runtime/async/read-records.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { heldLocks } from '../lock/held-locks.ts';
import { INSTANCES, registeredIn, valuesOf } from './registration.ts';

/** An instance's record, as `listRegistered` finds it. */
export interface RegistryEntry {
  readonly service: string;
  readonly id: string;
  readonly value: unknown;
  /** `none`: the record is permanent. `expired`: no observer has deleted the record of a dead instance yet. */
  readonly lease: 'none' | 'held' | 'expired';
}

const VALUE_KEY = /^instances\/([^/]+)\/value\/(.+)$/s;

/** Returns whether the records of a service can be read now. */
export function pingRegistry<Tx>({ env, backend }: Context<Tx>, service: string): Promise<boolean> {
  return withTimeouts(env, backend.records)
    .list(valuesOf(service))
    .then(
      () => true,
      () => false,
    );
}

/** Reads the records of all services once. It writes nothing. */
export async function listRegistered<Tx>(
  { env, backend, values }: Context<Tx>,
  timeoutMs?: number,
): Promise<RegistryEntry[]> {
  const records = withTimeouts(env, backend.records, timeoutMs);
  const keys = (await records.list(INSTANCES)).map(({ key }) => key).filter((key) => VALUE_KEY.test(key));
  // An instance acquires its lease before it writes its record, so the leases are read second.
  const held = new Set((await heldLocks(env, backend as never, INSTANCES, timeoutMs)).map(({ name }) => name));
  return [...(await readRecords(records, keys))].flatMap(([key, stored]): RegistryEntry[] => {
    const registered = registeredIn(values, stored);
    if (registered === undefined) return [];
    const [, service, id] = VALUE_KEY.exec(key)!;
    const lease = registered.ttlMs === Number.POSITIVE_INFINITY ? 'none' : held.has(key) ? 'held' : 'expired';
    return [{ service: service!, id: id!, value: registered.value, lease }];
  });
}

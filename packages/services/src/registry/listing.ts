import type { Coordinator, ListOptions } from '@quorate/engines';
import { listRegistered, timeOfList } from '@quorate/engines/internal';
import {
  type InstanceStatus,
  instanceFromValue,
  instanceStatus,
  type ServiceInstance,
} from '@quorate/patterns/discovery';

/** An instance of a service, with its health. */
export interface ListedInstance extends ServiceInstance {
  /** Only `passing` and `warning` instances receive requests. An instance whose lease has expired is `critical`. */
  readonly status: InstanceStatus;
  /** True if the registry has lost the instance. It is still used, because the registry lists no usable one. */
  readonly stale?: boolean;
}

export function weightOf({ status, weights }: ListedInstance): number {
  return status === 'passing' || status === 'warning' ? weights[status] : 0;
}

/** Whether an instance may receive requests. */
export function isUsable(instance: ListedInstance): boolean {
  return weightOf(instance) > 0 && instance.port > 0;
}

/** A service and its instances. */
export interface ServiceListing {
  /** The name of the service, in lower case. */
  readonly name: string;
  /** Its instances, whatever their status. */
  readonly instances: readonly ListedInstance[];
}

/**
 * Lists all services with their instances, sorted by name. It only reads. Values that were passed to
 * `shared.register()` directly have no address, and are left out.
 */
export async function listServices<Tx>(
  shared: Coordinator<Tx>,
  options?: ListOptions,
): Promise<readonly ServiceListing[]> {
  const services = new Map<string, ListedInstance[]>();
  for (const { service, value, lease } of await listRegistered(shared.context, timeOfList('listServices', options))) {
    const instance = instanceFromValue(value);
    if (instance === undefined) continue;
    const instances = services.getOrInsertComputed(service, () => []);
    instances.push({ ...instance, status: lease === 'expired' ? 'critical' : instanceStatus(instance) });
  }
  return [...services].map(([name, instances]) => ({ name, instances })).sort((a, b) => (a.name < b.name ? -1 : 1));
}

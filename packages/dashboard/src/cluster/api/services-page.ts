/** The response of `/services`: the instances in the cluster's service registry, as the user may read them. */
import type { Core } from '@quorate/cluster/core';
import { INSTANCE_KEYS, prefixRange } from '@quorate/gateways/internal';
import { decodeInstanceRecord, type InstanceStatus, instanceStatus } from '@quorate/patterns/discovery';

/** An instance has up to two keys among the records: its own, and that of its heartbeat. */
const KEYS_MAX = 4000;

export interface InstanceView {
  readonly service: string;
  /** The instance's id, preceded by its Consul node if it has one. */
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly zone: string;
  readonly tags: readonly string[];
  readonly status: InstanceStatus;
  /** Why it is not passing. The definitions of checks are left out, because they can contain credentials. */
  readonly problems: readonly string[];
}

export interface ServicesPage {
  /** In the order of their keys, so those of a service are adjacent. */
  readonly instances: readonly InstanceView[];
  /** False if there were too many instances to list them all. */
  readonly isComplete: boolean;
}

export async function servicesPage(core: Pick<Core, 'range'>): Promise<ServicesPage> {
  const records = await core.range({ kind: 'range', ...prefixRange(INSTANCE_KEYS.records), limit: KEYS_MAX });
  const { revision } = records;
  const leases = await core.range({ kind: 'range', ...prefixRange(INSTANCE_KEYS.leases), keysOnly: true, revision });
  const leased = new Set(
    leases.kvs
      .flatMap(({ key }) => INSTANCE_KEYS.nameOfLease(textOf(key)) ?? [])
      .map((name) => INSTANCE_KEYS.record(name)),
  );
  const instances = records.kvs.flatMap(({ key, value }): InstanceView[] => {
    const [name, record] = [INSTANCE_KEYS.nameOfRecord(textOf(key)), decodeInstanceRecord(textOf(value))];
    if (name === undefined || record === undefined) return [];
    const { address, port, zone, tags, checks, maintenance } = record.instance;
    const isExpired = record.ttlMs !== undefined && !leased.has(textOf(key));
    const problems = [
      ...(isExpired ? ['Its lease has expired'] : []),
      ...(maintenance === undefined ? [] : [`In maintenance: ${maintenance}`]),
      ...checks
        .filter(({ status }) => status !== 'passing')
        .map((each) => `${each.name}: ${each.output || each.status}`),
    ];
    const status = isExpired ? 'critical' : instanceStatus(record.instance);
    return [{ service: name.service, id: name.recordId, address, port, zone, tags, status, problems }];
  });
  return { instances, isComplete: !records.more };
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

/** The keys that the gateways use. docs/decisions/0026-consul-and-dns.md describes them. */
import { prefixEnd, toBytes } from '@quorate/cluster/client';
import { InstanceKeys, type InstanceRecordName } from '@quorate/patterns/discovery';

export const INSTANCE_KEYS: InstanceKeys = new InstanceKeys();

/** Exists, attached to a lease, while a node runs the health checks. */
export const CHECKER_KEY = 'quorate/health-checker';

const SIBLING = /^([^/]+)\/(sign|report)\/(.+)$/s;

/** Returns the key that is written whenever an instance reports on a TTL check. Its value is the check's id. */
export function reportKey({ service, recordId }: InstanceRecordName): string {
  return `${INSTANCE_KEYS.records}${service}/report/${recordId}`;
}

/**
 * If `key` holds the heartbeat or the TTL report of an instance, returns which, and the key of the instance's record.
 */
export function siblingOf(key: string): { readonly kind: 'heartbeat' | 'report'; readonly record: string } | undefined {
  const [, service, kind, recordId] = SIBLING.exec(key.slice(INSTANCE_KEYS.records.length)) ?? [];
  if (service === undefined || recordId === undefined) return undefined;
  return { kind: kind === 'sign' ? 'heartbeat' : 'report', record: INSTANCE_KEYS.record({ service, recordId }) };
}

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

export function prefixRange(prefix: string): KeyRange {
  const key = toBytes(prefix);
  return { key, rangeEnd: prefixEnd(key) };
}

/** Returns the keys on which a user needs permission to read or change a service, or all services. */
export function serviceKeys(service?: string): KeyRange {
  return prefixRange(service === undefined ? INSTANCE_KEYS.records : `${INSTANCE_KEYS.records}${service}/`);
}

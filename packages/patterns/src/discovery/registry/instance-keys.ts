/** Where instances are stored in a Quorate cluster or in etcd. See docs/decisions/0025-service-registry.md. */
import type { ServiceInstance } from './instance-record.ts';

/** Identifies an instance's record. */
export interface InstanceRecordName {
  /** The name of the service, in lower case. */
  readonly service: string;
  /** The instance's id, preceded by `<node>/` if it has a node. */
  readonly recordId: string;
}

/** Returns the name of an instance's record. */
export function instanceRecordName(instance: Pick<ServiceInstance, 'service' | 'id' | 'node'>): InstanceRecordName {
  const { service, id, node } = instance;
  return { service: service.toLowerCase(), recordId: node === '' ? id : `${node}/${id}` };
}

const RECORD_NAME = /^([^/]+)\/value\/(.+)$/s;

function nameIn(text: string): InstanceRecordName | undefined {
  const [, service, recordId] = RECORD_NAME.exec(text) ?? [];
  return service === undefined || recordId === undefined ? undefined : { service, recordId };
}

/** The keys of the service registry, for programs that read and write them without a coordinator. */
export class InstanceKeys {
  /** The prefix of all instance records, and of their heartbeat records. */
  readonly records: string;
  /** The prefix of the lease keys of all instances. */
  readonly leases: string;

  /** @param prefix The coordinator's `prefix` option. */
  constructor(prefix: string = 'quorate') {
    this.records = `${prefix}/record/instances/`;
    this.leases = `${prefix}/lock/instances%2F`;
  }

  /** Returns the prefix of the instance records of one service. */
  recordsOf(service: string): string {
    return `${this.records}${service.toLowerCase()}/value/`;
  }

  /** Returns the key of an instance's record. */
  record({ service, recordId }: InstanceRecordName): string {
    return this.recordsOf(service) + recordId;
  }

  /** The inverse of `record()`. Returns undefined for any other key, such as that of a heartbeat. */
  nameOfRecord(key: string): InstanceRecordName | undefined {
    return key.startsWith(this.records) ? nameIn(key.slice(this.records.length)) : undefined;
  }

  /** Returns the instance that a lease key keeps alive. One instance can have several such keys. */
  nameOfLease(key: string): InstanceRecordName | undefined {
    if (!key.startsWith(this.leases)) return undefined;
    try {
      return nameIn(decodeURIComponent(key.slice(this.leases.length).split('/')[0]!));
    } catch {
      return undefined;
    }
  }
}

/**
 * The stored form of a service instance. `mesh.register()` and the Consul gateway write the same form under the same
 * keys, so there is one registry. docs/decisions/0025-service-registry.md describes the layout.
 */
import type { CheckStatus, InstanceStatus } from './instance.ts';

/** A health check of an instance, with its latest result. */
export interface InstanceCheck {
  /** An id that is unique within the instance. */
  readonly id: string;
  /** A name for people. */
  readonly name: string;
  /** The latest result. */
  readonly status: CheckStatus;
  /** The reason for the latest change of `status`. Never a response body. */
  readonly output: string;
  /** What to probe and how often, as JSON. Only the health checker interprets it. */
  readonly definition: Readonly<Record<string, unknown>>;
}

/** One instance of a service, as the registry stores it. */
export interface ServiceInstance {
  /** The name of the service, in the case in which it was registered. Lookups ignore case. */
  readonly service: string;
  /** A free-form id. It is unique among the instances of this service that have the same `node`. */
  readonly id: string;
  /** The Consul node that the instance was registered with. Empty for `mesh.register()`. */
  readonly node: string;
  /** An IP address or a host name. An IPv6 address has no brackets. */
  readonly address: string;
  /** The port, or 0 if the instance has none. */
  readonly port: number;
  /** Free-form labels. */
  readonly tags: readonly string[];
  /** Free-form metadata. */
  readonly meta: Readonly<Record<string, string>>;
  /** The availability zone. Empty if unknown. */
  readonly zone: string;
  /** Relative capacity while the status is `passing`, and while it is `warning`. Each is 0 to 65,535. */
  readonly weights: { readonly passing: number; readonly warning: number };
  /** Its health checks. An instance without any is `passing`. */
  readonly checks: readonly InstanceCheck[];
  /** True while it finishes its requests and should receive no new ones. */
  readonly draining: boolean;
  /** The reason, while an operator has put it into maintenance. It is `critical` then. */
  readonly maintenance?: string | undefined;
  /** JSON that only the writer interprets, such as Consul's tagged addresses. */
  readonly extensions?: Readonly<Record<string, unknown>> | undefined;
}

/** The content of an instance's key. */
export interface InstanceRecord {
  /** The instance. */
  readonly instance: ServiceInstance;
  /** The duration of its lease. Undefined if it has none, and stays until it is deregistered. */
  readonly ttlMs: number | undefined;
}

/** The fields of a {@link ServiceInstance} that have no default, and any others. */
export type ServiceInstanceFields = Pick<ServiceInstance, 'service' | 'id' | 'address' | 'port'> & {
  readonly [Name in keyof ServiceInstance]?: ServiceInstance[Name] | undefined;
};

const FORMAT = 'quorate.instance';
const VERSION = 1;

/**
 * The limits of a {@link ServiceInstance}. Lengths are in UTF-16 code units. `json` bounds the instance without the
 * results of its checks and the reason for maintenance, so that a change of its health cannot make it invalid.
 */
export const INSTANCE_LIMITS = {
  name: 128,
  id: 256,
  address: 253,
  tags: 256,
  tag: 4096,
  meta: 64,
  metaKey: 128,
  metaValue: 512,
  checks: 32,
  output: 4096,
  json: 262_144,
} as const;

const NUMBER_MAX = 65_535;
const HOST = /^[\w.:-]+$/;
const WILDCARDS: readonly string[] = ['0.0.0.0', '::'];
const CHECK_STATUSES: readonly unknown[] = ['passing', 'warning', 'critical'];

/** Fills in the defaults of an instance, and drops unknown fields. It does not validate. */
export function serviceInstance(fields: ServiceInstanceFields): ServiceInstance {
  const { service, id, node = '', address, port, tags = [], meta = {}, zone = '', checks = [] } = fields;
  const { weights = { passing: 1, warning: 1 }, draining = false, maintenance, extensions } = fields;
  return {
    ...{ service, id, node, address, port, tags, meta, zone, weights, checks, draining },
    ...(maintenance !== undefined && { maintenance }),
    ...(extensions !== undefined && { extensions }),
  };
}

/** Returns the worst status that an instance's maintenance, checks and draining imply. */
export function instanceStatus({ checks, draining, maintenance }: ServiceInstance): InstanceStatus {
  if (maintenance !== undefined || checks.some(({ status }) => status === 'critical')) return 'critical';
  if (draining) return 'draining';
  return checks.some(({ status }) => status === 'warning') ? 'warning' : 'passing';
}

/** Validates an instance, including the types of its fields. Returns an error message, or undefined if it is valid. */
export function serviceInstanceFault(instance: ServiceInstance): string | undefined {
  const { service, id, node, address, port, tags, meta, zone, weights, checks, maintenance, extensions } = instance;
  const max = INSTANCE_LIMITS;
  if (!isText(service, 1, max.name) || /[/\0]/.test(service))
    return `service must have 1 to ${max.name} characters and no "/", not ${shown(service)}`;
  if (!isText(id, 1, max.id) || id.includes('\0')) return `id must have 1 to ${max.id} characters, not ${shown(id)}`;
  if (!isText(node, 0, max.name) || /[/\0]/.test(node))
    return `node must have at most ${max.name} characters and no "/", not ${shown(node)}`;
  if (!isText(address, 1, max.address) || !HOST.test(address))
    return `address must be an IP address or a host name, not ${shown(address)}`;
  if (WILDCARDS.includes(address)) return `address must be one that clients can connect to, not ${shown(address)}`;
  if (!isNumber(port)) return `port must be an integer from 0 to ${NUMBER_MAX}, not ${shown(port)}`;
  if (!isText(zone, 0, max.name)) return `zone must have at most ${max.name} characters, not ${shown(zone)}`;
  if (!isObject(weights) || !isNumber(weights.passing) || !isNumber(weights.warning))
    return `weights must be integers from 0 to ${NUMBER_MAX}, not ${shown(weights)}`;
  if (!Array.isArray(tags) || tags.length > max.tags || !tags.every((tag) => isText(tag, 0, max.tag)))
    return `tags must be an array of at most ${max.tags} strings, each of at most ${max.tag} characters`;
  if (!isMeta(meta))
    return `meta must have at most ${max.meta} keys of 1 to ${max.metaKey} characters, with strings of at most ${max.metaValue} characters as values`;
  if (!Array.isArray(checks) || checks.length > max.checks || !checks.every(isCheck))
    return `checks must be at most ${max.checks} checks, each with an id, a name, a status, an output and a definition`;
  if (typeof instance.draining !== 'boolean') return `draining must be a boolean, not ${shown(instance.draining)}`;
  if (maintenance !== undefined && !isText(maintenance, 0, max.output))
    return `the reason for maintenance must have at most ${max.output} characters`;
  if (extensions !== undefined && !isObject(extensions)) return 'extensions must be an object';
  const definitions = checks.map(({ status: _, output: __, ...definition }) => definition);
  const { length } = JSON.stringify({ ...instance, checks: definitions, maintenance: undefined });
  return length > max.json ? `an instance must have at most ${max.json} characters of JSON, not ${length}` : undefined;
}

/** Returns the JSON value that represents an instance in `shared.register()` and `shared.instances()`. */
export function instanceToValue(instance: ServiceInstance): Record<string, unknown> {
  return { format: FORMAT, version: VERSION, ...serviceInstance(instance) };
}

/** The inverse of {@link instanceToValue}. Returns undefined for any other value, and for a later version. */
export function instanceFromValue(value: unknown): ServiceInstance | undefined {
  if (!isObject(value) || value['format'] !== FORMAT || value['version'] !== VERSION) return undefined;
  const instance = serviceInstance(value as ServiceInstanceFields);
  return serviceInstanceFault(instance) === undefined ? instance : undefined;
}

/** Returns the JSON text of an instance's key, to be stored as UTF-8. Decoding and encoding again changes nothing. */
export function encodeInstanceRecord({ instance, ttlMs }: InstanceRecord): string {
  const value = instanceToValue(instance);
  return JSON.stringify(ttlMs === undefined ? { value, permanent: true } : { value, ttlMs });
}

/** The inverse of {@link encodeInstanceRecord}. Returns undefined for any other text, and never throws. */
export function decodeInstanceRecord(text: string): InstanceRecord | undefined {
  try {
    const { value, ttlMs, permanent } = JSON.parse(text) as Record<string, unknown>;
    const instance = instanceFromValue(value);
    if (instance === undefined) return undefined;
    if (typeof ttlMs === 'number' && ttlMs > 0) return { instance, ttlMs };
    return permanent === true ? { instance, ttlMs: undefined } : undefined;
  } catch {
    return undefined;
  }
}

function isText(value: unknown, min: number, max: number): value is string {
  return typeof value === 'string' && value.length >= min && value.length <= max;
}

function isNumber(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= NUMBER_MAX;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isMeta(meta: unknown): boolean {
  const max = INSTANCE_LIMITS;
  if (!isObject(meta) || Object.keys(meta).length > max.meta) return false;
  return Object.entries(meta).every(([key, value]) => isText(key, 1, max.metaKey) && isText(value, 0, max.metaValue));
}

function isCheck(check: unknown): boolean {
  if (!isObject(check)) return false;
  const { id, name, status, output, definition } = check;
  const max = INSTANCE_LIMITS.output;
  const hasTexts = isText(id, 1, max) && isText(name, 0, max) && isText(output, 0, max);
  return hasTexts && CHECK_STATUSES.includes(status) && isObject(definition);
}

function shown(value: unknown): string {
  return (typeof value === 'string' || isObject(value) ? JSON.stringify(value) : String(value)).slice(0, 80);
}

/** Translates Consul's check definitions. */
import { findAddress } from '@quorate/cluster/client';
import type { CheckStatus } from '@quorate/patterns/discovery';
import {
  type CheckDefinition,
  DEREGISTER_AFTER_MS_MIN,
  definitionFault,
  INTERVAL_MS_MIN,
} from '../../discovery/checks/check-definition.ts';
import { badRequest, Fields } from './fields.ts';

/** A check as a client requested it. Empty strings stand for absent values. */
export interface RequestedCheck {
  readonly id: string;
  readonly name: string;
  readonly serviceId: string;
  readonly status: CheckStatus;
  /** The host that the client asked to probe. Undefined for a TTL check. */
  readonly host: string | undefined;
  readonly definition: CheckDefinition;
}

const KINDS = ['TTL', 'HTTP', 'TCP', 'GRPC'] as const;
const KNOWN = [
  ...KINDS,
  ...(['ID', 'CheckID', 'Name', 'ServiceID', 'Status', 'Notes', 'Interval', 'Timeout', 'Method', 'Header'] as const),
  ...(['Body', 'TLSSkipVerify', 'TLSServerName', 'GRPCUseTLS', 'SuccessBeforePassing'] as const),
  ...(['FailuresBeforeCritical', 'DeregisterCriticalServiceAfter'] as const),
  // Redirects are never followed, outputs are always short, and the token of the request applies.
  ...(['DisableRedirects', 'OutputMaxSize', 'Token'] as const),
] as const;
const UNSUPPORTED = [
  ...['Args', 'ScriptArgs', 'Script', 'Shell', 'DockerContainerID', 'AliasNode', 'AliasService', 'UDP', 'H2PING'],
  ...['H2PingUseTLS', 'OSService', 'TCPUseTLS', 'FailuresBeforeWarning', 'Namespace', 'Partition'],
];
const TIMEOUT_MS_DEFAULT = 10_000;

type CheckFields = Fields<(typeof KNOWN)[number]>;

export function checkStatusOf(text: string): CheckStatus {
  if (text === 'passing' || text === 'warning' || text === 'critical') return text;
  throw badRequest(`Invalid check status ${JSON.stringify(text)}: expected passing, warning or critical`);
}

/** Returns undefined for an empty definition, which Consul ignores. Throws `ApiError` for an invalid one. */
export function parseCheck(value: unknown): RequestedCheck | undefined {
  const fields: CheckFields = new Fields(value ?? {}, KNOWN, UNSUPPORTED);
  if (fields.isEmpty) return undefined;
  const { host, definition } = targetOf(fields);
  const fault = definitionFault(definition);
  if (fault !== undefined) throw badRequest(`Invalid check: ${fault}`);
  const [id, name] = [fields.text('CheckID') || fields.text('ID'), fields.text('Name')];
  const status = checkStatusOf(fields.text('Status') || 'critical');
  return { id, name, serviceId: fields.text('ServiceID'), status, host, definition };
}

function targetOf(fields: CheckFields): Pick<RequestedCheck, 'host' | 'definition'> {
  const [kind, another] = KINDS.filter((each) => Boolean(fields.raw(each)));
  if (kind === undefined || another !== undefined)
    throw badRequest(`Invalid check: set exactly one of ${KINDS.join(', ')}`);
  const afterMs = fields.durationMs('DeregisterCriticalServiceAfter');
  const common = {
    deregisterAfterMs: afterMs === 0 ? undefined : Math.max(afterMs, DEREGISTER_AFTER_MS_MIN),
    notes: fields.text('Notes') || undefined,
  };
  const intervalMs = fields.durationMs('Interval');
  if ((kind === 'TTL') !== (intervalMs === 0)) throw badRequest('Invalid check: set either TTL or Interval');
  if (kind === 'TTL')
    return { host: undefined, definition: { kind: 'ttl', ttlMs: fields.durationMs(kind), ...common } };
  const probed = {
    ...common,
    intervalMs: Math.max(intervalMs, INTERVAL_MS_MIN),
    timeoutMs: fields.durationMs('Timeout') || TIMEOUT_MS_DEFAULT,
    rise: Math.max(1, fields.integer('SuccessBeforePassing')),
    fall: Math.max(1, fields.integer('FailuresBeforeCritical')),
  };
  const secured = {
    tlsSkipVerify: fields.flag('TLSSkipVerify'),
    tlsServerName: fields.text('TLSServerName') || undefined,
  };
  const target = fields.text(kind);
  if (kind === 'HTTP') {
    const { host, ...request } = httpRequestOf(target, fields);
    return { host, definition: { kind: 'http', ...request, ...probed, ...secured } };
  }
  const [, hostAndPort = '', service = ''] = (kind === 'GRPC' && /^([^/]*)\/(.*)$/s.exec(target)) || ['', target];
  // Go takes an empty host for the local machine.
  const address = findAddress(hostAndPort.replace(/^:(?=\d)/, 'localhost:'));
  if (address === undefined)
    throw badRequest(`Invalid check: ${kind} must be host:port, not ${JSON.stringify(target)}`);
  const { host, port } = address;
  if (kind === 'TCP') return { host, definition: { kind: 'tcp', port, ...probed } };
  return { host, definition: { kind: 'grpc', port, service, tls: fields.flag('GRPCUseTLS'), ...probed, ...secured } };
}

function httpRequestOf(target: string, fields: CheckFields) {
  const url = URL.canParse(target) ? new URL(target) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw badRequest('Invalid check: HTTP must be an http:// or https:// URL');
  if (url.username !== '' || url.password !== '')
    throw badRequest('Invalid check: pass credentials in an Authorization header, not in the URL');
  const headers = fields.object('Header') as Record<string, string[]>;
  if (!Object.values(headers).every((list) => Array.isArray(list) && list.every((each) => typeof each === 'string')))
    throw badRequest('Request decode failed: each Header must be an array of strings');
  const tls = url.protocol === 'https:';
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(url.port || (tls ? 443 : 80)),
    tls,
    method: fields.text('Method').toUpperCase() || 'GET',
    path: url.pathname + url.search,
    headers,
    body: fields.text('Body'),
  };
}

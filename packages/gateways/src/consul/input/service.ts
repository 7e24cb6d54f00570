/** Translates Consul's service definitions. */
import type { ServiceInstance } from '@quorate/patterns/discovery';
import { parseCheck, type RequestedCheck } from './check.ts';
import { badRequest, Fields, parseBody } from './fields.ts';

/** A registration as a client requested it. `serviceInstanceFault` has yet to validate it. */
export interface RequestedService
  extends Pick<ServiceInstance, 'service' | 'id' | 'port' | 'tags' | 'meta' | 'weights' | 'zone'> {
  /** Empty if the client gave none. */
  readonly address: string;
  readonly checks: readonly RequestedCheck[];
  readonly enableTagOverride: boolean;
  readonly taggedAddresses: Readonly<Record<string, unknown>>;
}

const KNOWN = [
  ...(['ID', 'Name', 'Address', 'Port', 'Tags', 'Meta', 'Weights', 'Check', 'Checks', 'TaggedAddresses'] as const),
  ...(['EnableTagOverride', 'Token'] as const),
] as const;
const UNSUPPORTED = [
  'Kind',
  'Proxy',
  'ProxyDestination',
  'Connect',
  'SocketPath',
  'Namespace',
  'Partition',
  'Locality',
];

/** Parses the body of `agent/service/register`. Throws `ApiError`. */
export function parseService(body: Uint8Array): RequestedService {
  const fields = new Fields(parseBody(body), KNOWN, UNSUPPORTED);
  const service = fields.text('Name');
  if (service === '') throw badRequest('Missing service name');
  const id = fields.text('ID') || service;
  const address = fields.text('Address').replace(/^\[(.*)\]$/, '$1');
  if (address === '0.0.0.0' || address === '::') throw badRequest('Invalid service address');
  const given = [fields.raw('Check'), ...fields.list('Checks')].flatMap((check) => parseCheck(check) ?? []);
  const checks = given.map((check, at) => ({
    ...check,
    id: check.id || (given.length === 1 ? `service:${id}` : `service:${id}:${at + 1}`),
    name: check.name || `Service '${service}' check`,
  }));
  if (new Set(checks.map((check) => check.id)).size < checks.length)
    throw badRequest('Invalid check: duplicate CheckID');
  const meta = fields.object('Meta') as Record<string, string>;
  return {
    ...{ service, id, address, checks, meta, zone: meta['zone'] ?? '' },
    port: fields.integer('Port'),
    tags: fields.list('Tags') as string[],
    weights: weightsOf(fields.raw('Weights')),
    enableTagOverride: fields.flag('EnableTagOverride'),
    taggedAddresses: Object.fromEntries(
      Object.entries(fields.object('TaggedAddresses')).map(([name, value]) => {
        const tagged = new Fields(value, ['Address', 'Port']);
        return [name, { Address: tagged.text('Address'), Port: tagged.integer('Port') }];
      }),
    ),
  };
}

function weightsOf(value: unknown): ServiceInstance['weights'] {
  if (value === undefined) return { passing: 1, warning: 1 };
  const fields = new Fields(value, ['Passing', 'Warning']);
  if (fields.integer('Passing') < 1) throw badRequest('Invalid Weights: Passing must be greater than 0');
  return { passing: fields.integer('Passing'), warning: fields.integer('Warning') };
}

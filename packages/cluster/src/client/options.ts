import type { Address, ConnectionHandler, Env } from '@quorate/env';
import type { Names } from '@quorate/patterns/base';
import { parseAddress } from '../protocol/addresses.ts';
import { checkOptions, describeValue, invalidArgument, wholeNumber } from './arguments.ts';
import type { Dial, Login } from './connection/server-link.ts';

/** The parts of the runtime environment that a client needs. */
export type ClientEnv = Pick<Env, 'clock' | 'timers' | 'tasks' | 'random' | 'net'>;

/** Options for a cluster client. */
export interface ClientOptions {
  /** The clock, timers and network to use. `connect()` from `quorate` supplies those of Node.js. */
  readonly env: ClientEnv;
  /** `host:port` of one or more members, as an array or a comma-separated string. The client discovers the others. */
  readonly endpoints: string | readonly (string | Address)[];
  /** Default timeout of each call, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** Maximum number of pending calls. Further calls reject with `too-many-requests`. Default 65,536. */
  readonly inFlightMax?: number;
  /** Refuses members of any other cluster. Default: the cluster of the first member that serves a request. */
  readonly clusterId?: number;
  /** The client's name in server logs. Default: a random name. */
  readonly name?: string;
  /** Opens connections, for example with TLS. Default `env.net.connect`. */
  readonly dial?: Dial;
  /** The user to authenticate as on each connection. Requires `password`. */
  readonly user?: string | undefined;
  /** The password of `user`. It is sent as it is, so use TLS between machines. */
  readonly password?: string | undefined;
}

export interface ResolvedClientOptions {
  readonly env: ClientEnv;
  readonly endpoints: readonly Address[];
  readonly timeoutMs: number;
  readonly inFlightMax: number;
  readonly clusterId: number;
  readonly name: string;
  readonly dial: Dial;
  readonly login: Login | undefined;
  /** Whether a member may serve this client. Only the clients of a node have this. */
  readonly isTrusted?: ((member: number) => boolean) | undefined;
}

/** Validates the options and fills in defaults. Throws `invalid-request` with the name of an invalid option. */
export function resolveClientOptions(options: ClientOptions): ResolvedClientOptions {
  checkOptions('connect', options, OPTIONS);
  const { env, name } = options;
  const endpoints = typeof options.endpoints === 'string' ? listed(options.endpoints) : options.endpoints;
  if (!Array.isArray(endpoints))
    throw invalidArgument(`endpoints must be a list of host:port, not ${describeValue(endpoints)}`);
  if (endpoints.length === 0) throw invalidArgument('endpoints is empty: pass host:port of at least one member');
  if (name !== undefined && typeof name !== 'string')
    throw invalidArgument(`name must be text, not ${describeValue(name)}`);
  return {
    env,
    endpoints: endpoints.map(addressOf),
    timeoutMs: positive('timeoutMs', options.timeoutMs ?? 5000),
    inFlightMax: positive('inFlightMax', options.inFlightMax ?? 65_536),
    clusterId: wholeNumber('clusterId', options.clusterId ?? 0, 0),
    name: name ?? `client-${env.random.stream('client-name').uint32().toString(16).padStart(8, '0')}`,
    dial: options.dial ?? ((to: Address, handler: ConnectionHandler) => env.net.connect(to, handler)),
    login: loginOf(options),
  };
}

function loginOf({ user, password }: ClientOptions): Login | undefined {
  if (user === undefined && password === undefined) return undefined;
  // The value is left out of the message, because it may be a misplaced password.
  if (typeof user !== 'string' || user === '')
    throw invalidArgument('user must be a non-empty string when password is set');
  if (typeof password !== 'string') throw invalidArgument(`password must be a string when user is set (user ${user})`);
  return { user, password };
}

const listed = (text: string): readonly string[] => text.split(',').filter((endpoint) => endpoint.trim() !== '');

function addressOf(endpoint: string | Address): Address {
  if (typeof endpoint === 'string') return parseAddress(endpoint.trim());
  if (typeof endpoint?.host === 'string' && Number.isInteger(endpoint.port)) return endpoint;
  throw invalidArgument(`endpoints must be a list of host:port, but it contains ${describeValue(endpoint)}`);
}

function positive(name: string, value: number): number {
  if (value > 0 && Number.isFinite(value)) return value;
  throw invalidArgument(`${name} must be a number above 0, not ${describeValue(value)}`);
}

const OPTIONS: Names<ClientOptions> = {
  env: true,
  endpoints: true,
  timeoutMs: true,
  inFlightMax: true,
  clusterId: true,
  name: true,
  dial: true,
  user: true,
  password: true,
};

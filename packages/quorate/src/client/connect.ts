import { type Client, type ClientOptions, CoreError, connect as connectOver } from '@quorate/cluster/client';
import { Credentials, createNodeEnv, type NodeEnv } from '@quorate/env/node';
import { objectionToNames } from '@quorate/patterns/base';
import { clientTlsFrom } from '../config/tls-settings.ts';
import { CLIENT_VARIABLES, refuseMisspeltVariables } from '../config/variables.ts';
import type { ClientTls, ConnectOptions as Options } from './connect-options.ts';
import { LOCAL_ENDPOINTS } from './local-endpoints.ts';
import { loginFrom } from './login.ts';

const OPTIONS: { readonly [K in keyof Required<ClientOptions & Options>]: true } = {
  env: true,
  endpoints: true,
  timeoutMs: true,
  inFlightMax: true,
  clusterId: true,
  name: true,
  dial: true,
  tls: true,
  user: true,
  password: true,
};

let shared: NodeEnv | undefined;

/** Implements the public `connect()` of `entry/lazy.ts`, which loads this module on first use. */
export async function connect(
  to?: Options | Options['endpoints'],
  others?: Omit<Options, 'endpoints'>,
): Promise<Client> {
  refuseMisspeltVariables(process.env, CLIENT_VARIABLES);
  const said = to ?? (process.env['QUORATE_ENDPOINTS'] || undefined);
  if (said !== undefined) return connectTo(said, others);
  try {
    return await connectTo(LOCAL_ENDPOINTS, others);
  } catch (error) {
    throw withAdvice(error);
  }
}

/** Adds a hint to a connection timeout, for a caller that gave no endpoints and may not have started a cluster. */
export function withAdvice(error: unknown): unknown {
  if (!(error instanceof CoreError) || error.code !== 'timed-out') return error;
  const { code, message, retryable, outcome, cause } = error;
  const advice = "Start a local cluster with npx quorate dev, or pass an address: connect('host:port')";
  return new CoreError(code, `${message}. ${advice}`, { retryable, outcome, cause });
}

async function connectTo(to: Options | Options['endpoints'], others?: Omit<Options, 'endpoints'>): Promise<Client> {
  const options = typeof to === 'string' || isList(to) ? { ...others, endpoints: to } : { ...to, ...others };
  const given = Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : name));
  const unknown = objectionToNames(given, Object.keys(OPTIONS));
  if (unknown !== undefined) throw new CoreError('invalid-request', unknown);
  shared ??= createNodeEnv({ restsWhenIdle: true });
  const { tls, ...rest } = options as Options;
  const login = rest.user === undefined ? loginFrom(process.env) : undefined;
  const credentials = await credentialsOf(tls);
  return connectOver({ ...login, ...rest, env: credentials === undefined ? shared : shared.secured(credentials) });
}

/** Clients with the same TLS settings share one `Credentials` object, which watches the files for changes. */
const known = new Map<string, Promise<Credentials>>();

async function credentialsOf(given: Options['tls']): Promise<Credentials | undefined> {
  const asked = typeof given === 'string' ? { directory: given } : (given ?? clientTlsFrom(process.env));
  if (asked === undefined || asked === false) return undefined;
  const unknown = objectionToNames(Object.keys(asked), Object.keys(TLS_OPTIONS));
  if (unknown !== undefined) throw new CoreError('invalid-request', `tls: ${unknown}`);
  const key = JSON.stringify(asked);
  const opened = known.getOrInsertComputed(key, () => Credentials.open(asked));
  try {
    return await opened;
  } catch (cause) {
    known.delete(key);
    throw new CoreError('not-trusted', (cause as Error).message, { cause });
  }
}

const TLS_OPTIONS: { readonly [K in keyof Required<ClientTls>]: true } = {
  directory: true,
  ca: true,
  cert: true,
  key: true,
  names: true,
  minVersion: true,
};

const isList = (to: unknown): to is Exclude<Options['endpoints'], string> => Array.isArray(to);

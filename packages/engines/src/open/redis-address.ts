/** What a Redis URL says, apart from its TLS files. */
import type { ConnectionOptions } from 'node:tls';
import { EngineError } from '../runtime/errors/engine-error.ts';
import { hostsOf, OpenError, userOf } from './url.ts';

/** How to connect, whichever client is installed. */
export interface RedisAccess {
  readonly url: URL;
  readonly timeoutMs: number;
  readonly tls: ConnectionOptions | undefined;
  /** False for a short command, which reports an outage instead of waiting for its end. */
  readonly reconnects: boolean;
}

interface Login {
  readonly username?: string;
  readonly password?: string;
}

export interface SentinelAddress {
  readonly sentinels: { readonly host: string; readonly port: number }[];
  /** The name under which the Sentinels monitor the primary. */
  readonly name: string;
  readonly database: number;
  readonly login: Login;
  readonly sentinelLogin: Login;
}

export const isSentinel = ({ protocol }: URL): boolean => protocol.endsWith('+sentinel:');

export function databaseOf(url: URL, path: string = url.pathname.slice(1)): number {
  const text = path || (url.searchParams.get('db') ?? '');
  if (!/^\d*\/?$/.test(text))
    throw new EngineError('invalid-argument', 'Redis: the database in the URL must be a number');
  return Number(text.replace('/', ''));
}

export function loginOf(url: URL): Login {
  const { username } = userOf(url);
  return { ...(username && { username }), ...(url.password && { password: decodeURIComponent(url.password) }) };
}

/** Parses `redis+sentinel://user:password@host,host/name/database`. */
export function sentinelAddressOf(url: URL): SentinelAddress {
  const [name = '', ...rest] = url.pathname.slice(1).split('/');
  if (name === '' || url.host === '')
    throw new OpenError(
      'the backend URL must name the Sentinels and their primary, as in redis+sentinel://a,b,c/mymaster',
    );
  const username = url.searchParams.get('sentinelUsername');
  const password = url.searchParams.get('sentinelPassword');
  return {
    sentinels: hostsOf(url, 26_379).map((each) => {
      const colon = each.lastIndexOf(':');
      return { host: each.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(each.slice(colon + 1)) };
    }),
    name: decodeURIComponent(name),
    database: databaseOf(url, rest.join('/')),
    login: loginOf(url),
    sentinelLogin: { ...(username && { username }), ...(password && { password }) },
  };
}

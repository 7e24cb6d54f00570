/** Parses the URL of a backend. Errors never quote it, because it may contain a password. */
import { EngineError } from '../runtime/errors/engine-error.ts';

/** The backend cannot be opened as it was described. The command line reports this as a usage error. */
export class OpenError extends EngineError {
  constructor(message: string, code: 'invalid-argument' | 'unsupported' = 'invalid-argument') {
    super(code, message);
  }
}

const SERVER_SCHEMES =
  /^(postgres|postgresql|mysql|mariadb|quorate|rediss?\+sentinel|(redis|etcd|consul|zookeeper)s?):\/\//;

export function parseBackendUrl(given: string): URL {
  if (/^memory:(\/\/)?$/.test(given)) return new URL('memory:');
  // A file has no host, so `sqlite://app.db` means the same as `sqlite:app.db`.
  if (given.startsWith('sqlite:')) return new URL(given.replace(/^sqlite:(?:\/\/)?(\/?)\/*/, 'sqlite:$1'));
  const text = given.replace(/^valkey(?=s?[+:])/, 'redis');
  const known = 'sqlite, postgres, redis, mysql, etcd, consul, zookeeper, quorate or memory';
  if (!SERVER_SCHEMES.test(text))
    throw new OpenError(
      `the backend URL must be a URL such as postgres://user@host/database or sqlite:app.db, with the scheme ${known}`,
    );
  // `URL` rejects a list of hosts with ports, and a user without a host (used with a socket in the query). Parse these
  // with a placeholder host, then restore the original.
  const [, before = '', hosts = '', after = ''] = /^([a-z+]+:\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/s.exec(text) ?? [];
  if (/^:\d+$/.test(hosts))
    throw new OpenError(
      'the backend URL has a port but no host: for a PostgreSQL socket, use ?host=DIRECTORY&port=PORT',
    );
  const isOdd = hosts.includes(',') || (hosts === '' && before.endsWith('@'));
  try {
    const url = new URL(isOdd ? `${before}others${after}` : text);
    decodeURIComponent(url.username + url.password);
    return isOdd ? Object.defineProperties(url, { host: { value: hosts }, href: { value: text } }) : url;
  } catch {
    throw new OpenError('the backend URL is not valid: in a password, encode @ : / # % as %40 %3A %2F %23 %25');
  }
}

/** Separates the parameters that Quorate interprets from those that the driver reads. */
export function splitParameters(given: URL, names: readonly string[]): { url: URL; own: Record<string, string> } {
  const own = Object.fromEntries([...given.searchParams].filter(([name]) => names.includes(name)));
  if (Object.keys(own).length === 0) return { url: given, own };
  const others = new URLSearchParams([...given.searchParams].filter(([name]) => !names.includes(name)));
  return { url: parseBackendUrl(`${given.href.split('?')[0]}?${others}`), own };
}

/** Splits the comma-separated hosts of a URL into `host:port` strings, adding the default port where needed. */
export const hostsOf = ({ host }: URL, port: number): string[] =>
  host.split(',').map((each) => (/:\d+$/.test(each) ? each : `${each}:${port}`));

export const userOf = ({ username, password }: URL): { username?: string; password?: string } =>
  username === '' ? {} : { username: decodeURIComponent(username), password: decodeURIComponent(password) };

/** Replaces the options of a SQL driver in the advice of a TLS error with the parameters of a URL. */
export const withUrlAdvice = (message: string): string =>
  message
    .replace('ssl.ca', 'sslrootcert=FILE in the URL')
    .replace('ssl.servername', 'sslmode=verify-ca')
    .replace('ssl.passphrase', 'sslpassword')
    .replace(/\bssl\.(cert|key)\b/g, 'ssl$1');

/** Returns the file of a `sqlite:` URL. */
export function sqlitePathOf({ pathname, hash }: URL): string {
  try {
    if (pathname !== '' && hash === '') return decodeURIComponent(pathname);
  } catch {
    // Reported below.
  }
  throw new OpenError('the backend URL must name a file, as in sqlite:app.db: encode ? # % as %3F %23 %25');
}

/** Redacts the URL's secrets from an error message, because client libraries may quote their input. */
export function withoutSecrets(message: string, { protocol, username, password, searchParams }: URL): string {
  // Consul has no user names, so that part of the URL is a token.
  const written = [password, protocol.startsWith('consul') ? username : ''];
  const others = [...searchParams].flatMap(([name, value]) => (/pass|token|secret/i.test(name) ? [value] : []));
  const secrets = [...written, ...written.map((each) => decodeURIComponent(each)), ...others];
  return secrets.reduce((text, secret) => (secret === '' ? text : text.replace(patternOf(secret), '…')), message);
}

/**
 * A short secret is matched only as a whole word. Redacting it inside other words would garble the message and reveal
 * the secret.
 */
function patternOf(secret: string): RegExp {
  const literal = secret.replace(/[^\w\s]/g, '\\$&');
  return new RegExp(secret.length > 3 ? literal : `(?<![a-z\\d])${literal}(?![a-z\\d])`, 'g');
}

import { SettingsError } from 'quorate/internal/config/settings-error';

export interface RedisAddress {
  readonly url: URL;
  readonly database: string;
  /** The arguments for `AUTH`. Empty if there is no password. */
  readonly words: readonly string[];
}

/**
 * Parses a Redis URL. As in most clients, the database, user and password may also be query parameters. Errors never
 * include the password.
 */
export function readRedisAddress(address: string): RedisAddress {
  const shown = address.replace(/\/\/.*@/s, '//…@').replace(/\?.*/s, '?…');
  const advice = address.includes('@') ? '; in a password, encode # / ? % as %23 %2F %3F %25' : '';
  const refusal = new SettingsError(`"${shown}" is not a Redis URL: expected redis://host:6379${advice}`);
  if (!/^(redis|valkey)s?:\/\//.test(address) || !URL.canParse(address)) throw refusal;
  const url = new URL(address.replace(/^valkey/, 'redis'));
  const query = (name: string): string => url.searchParams.get(name) ?? '';
  const database = url.pathname.slice(1) || query('db') || '0';
  if (!/^\d+$/.test(database) || url.hash !== '') throw refusal;
  try {
    const password = decodeURIComponent(url.password) || query('password');
    const user = decodeURIComponent(url.username) || query('username');
    return { url, database, words: password === '' ? [] : [user, password].filter((word) => word !== '') };
  } catch {
    throw refusal;
  }
}

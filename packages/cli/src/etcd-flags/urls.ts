import { formatAddress } from '@quorate/cluster/client';
import type { ParsedFlags } from './parsed-flags.ts';

export interface ListenUrl {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
}

/**
 * Parses a flag with comma-separated URLs, such as `http://10.0.0.1:2379`. Throws `SettingsError` if one is invalid.
 */
export function urlsOf(given: ParsedFlags, name: string): readonly ListenUrl[] | undefined {
  const text = given.text(name);
  return text?.split(',').map((each) => urlOf(given, name, each.trim()));
}

export function urlOf(given: ParsedFlags, name: string, text: string): ListenUrl {
  const [, scheme, host, port] = /^(https?):\/\/(\[[\da-f:.%]+\]|[^/:[\]]*):(\d{1,5})\/?$/i.exec(text) ?? [];
  if (scheme === undefined || Number(port) > 65_535) throw given.invalid(name, 'URLs like http://10.0.0.1:2379');
  return { host: ownName(host!), port: Number(port), isSecure: scheme.toLowerCase() === 'https' };
}

/**
 * Normalises a host as etcd does. An empty host means all addresses, and `localhost` means 127.0.0.1, although some
 * systems resolve it to ::1 first.
 */
function ownName(host: string): string {
  if (host === '') return '0.0.0.0';
  return host.toLowerCase() === 'localhost' ? '127.0.0.1' : host.replace(/^\[(.*)\]$/, '$1');
}

export function textOf({ host, port, isSecure }: ListenUrl): string {
  return `${isSecure ? 'https' : 'http'}://${formatAddress({ host, port })}`;
}

import { formatAddress } from '@quorate/cluster/client';
import type { Given } from './parsed-flags.ts';

export interface ListenUrl {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
}

/** `http://10.0.0.1:2379,https://…`, as etcd has them everywhere. Throws `SettingsError`. */
export function urlsOf(given: Given, name: string): readonly ListenUrl[] | undefined {
  const text = given.text(name);
  return text?.split(',').map((each) => urlOf(given, name, each.trim()));
}

export function urlOf(given: Given, name: string, text: string): ListenUrl {
  const [, scheme, host, port] = /^(https?):\/\/(\[[\da-f:.%]+\]|[^/:[\]]*):(\d{1,5})\/?$/i.exec(text) ?? [];
  if (scheme === undefined || Number(port) > 65_535) throw given.objection(name, 'URLs like http://10.0.0.1:2379');
  return { host: ownName(host!), port: Number(port), isSecure: scheme.toLowerCase() === 'https' };
}

/** etcd takes `localhost` for 127.0.0.1, and no host for all addresses; some systems begin with ::1. */
function ownName(host: string): string {
  if (host === '') return '0.0.0.0';
  return host.toLowerCase() === 'localhost' ? '127.0.0.1' : host.replace(/^\[(.*)\]$/, '$1');
}

export function textOf({ host, port, isSecure }: ListenUrl): string {
  return `${isSecure ? 'https' : 'http'}://${formatAddress({ host, port })}`;
}

/** Parses the value of one setting, from a flag, an environment variable or the configuration file. */
import { findAddress } from '@quorate/cluster/client';
import { isNetwork } from '@quorate/gateways/discovery';
import { isSite } from '@quorate/gateways/http';
import { hintFor } from '@quorate/patterns/base';
import { SettingsError } from './settings-error.ts';

const PORT_MAX = 65_535;

export type Kind =
  | 'text'
  /** Text whose surrounding whitespace is significant. */
  | 'exact'
  | 'path'
  | 'port'
  | 'count'
  | 'bytes'
  | 'flag'
  | 'list'
  | 'names'
  | 'sites'
  | 'networks'
  /** A DNS label. */
  | 'label'
  | 'cluster'
  | 'retention'
  /** An etcd version. */
  | 'version'
  | readonly string[];

/** Throws a `SettingsError` that starts with `origin` if the value is invalid. */
export function parseSetting(kind: Kind, value: unknown, origin: string): unknown {
  const fail = (expected: string): never => {
    const hint = typeof kind === 'string' || typeof value !== 'string' ? '' : hintFor(value.trim(), kind);
    throw new SettingsError(`${origin}: expected ${expected}, got ${shown(value)}${hint}`);
  };
  const word = typeof value === 'string' ? value.trim().toLowerCase() : value;
  if (typeof kind !== 'string') {
    return kind.includes(word as string) ? word : fail(`one of ${kind.join(', ')}`);
  }
  switch (kind) {
    case 'text':
      return typeof value === 'string' && value.trim() !== '' ? value.trim() : fail('a non-empty string');
    case 'exact':
      return typeof value === 'string' && value.length > 0 ? value : fail('a non-empty string');
    case 'path':
      // In JSON, "C:\temp\new" is valid but contains a tab and a newline. An environment file with CRLF adds a return.
      if (typeof value === 'string' && /\p{Cc}/u.test(value) && !value.includes('-----BEGIN'))
        return fail('a path without control characters (in JSON, write a backslash as \\\\)');
      return parseSetting('exact', value, origin);
    case 'port': {
      const port = wholeNumber(value);
      return port >= 0 && port <= PORT_MAX ? port : fail('a port from 0 to 65535');
    }
    case 'count': {
      const count = wholeNumber(value);
      return count > 0 ? count : fail('a whole number above 0');
    }
    case 'bytes':
      return parseBytes(String(value)) ?? fail('a number of bytes, like 1048576, 512MiB or 2GiB');
    case 'flag':
      if (word === true || word === 'true' || word === '1') return true;
      return word === false || word === 'false' || word === '0' ? false : fail('true or false');
    case 'retention':
      return typeof value === 'string' || typeof value === 'number'
        ? String(value).trim().toLowerCase()
        : fail('a string or a number');
    case 'version':
      return /^3\.([4-9]|[1-9]\d)\.\d{1,3}$/.test(String(value).trim())
        ? String(value).trim()
        : fail('an etcd version of 3.4.0 or later, like 3.5.33');
    case 'list': {
      const items = itemsOf(value);
      return items.every(isAddress) ? items : fail('host:port addresses, separated by commas');
    }
    case 'names':
      return [value].flat().every((item) => typeof item === 'string' || typeof item === 'number')
        ? itemsOf(value)
        : fail('strings, separated by commas (in a file: an array)');
    case 'sites': {
      const items = itemsOf(value);
      return items.every(isSite) ? items : fail('origins or host names, separated by commas, or *');
    }
    case 'networks': {
      const items = itemsOf(value);
      return items.every(isNetwork) ? items : fail('networks like 10.0.0.0/8, separated by commas');
    }
    case 'label':
      return typeof word === 'string' && /^(?!(?:service|node|addr)$)[a-z\d][\w-]{0,62}$/.test(word)
        ? word
        : fail('a DNS label other than service, node and addr, like dc1');
    case 'cluster':
      return parseCluster(value) ?? fail('name=host:port pairs, separated by commas (in a file: an object)');
  }
}

/** Parses a comma-separated list, or an array from the configuration file. */
function itemsOf(value: unknown): string[] {
  const items = Array.isArray(value) ? value.map(String) : String(value).split(',');
  return items.map((item) => item.trim()).filter((item) => item !== '' || Array.isArray(value));
}

/** Formats a value for an error message. Numbers bypass JSON, which cannot represent `NaN` or a bigint. */
export function shown(value: unknown): string {
  return typeof value === 'number' || typeof value === 'bigint' ? String(value) : JSON.stringify(value);
}

export const isAddress = (text: string): boolean => findAddress(text) !== undefined;

/** Returns NaN unless the value is an integer. Unlike `Number()`, it rejects an empty string, null and true. */
function wholeNumber(value: unknown): number {
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value) : value;
  return Number.isSafeInteger(number) ? (number as number) : Number.NaN;
}

function parseBytes(text: string): number | undefined {
  const match = /^(\d+)\s*(b|kib|mib|gib)?$/.exec(text.trim().toLowerCase());
  if (match === null) return undefined;
  const bytes = Number(match[1]) * { b: 1, kib: 1024, mib: 1024 ** 2, gib: 1024 ** 3 }[(match[2] ?? 'b') as 'b'];
  return Number.isSafeInteger(bytes) && bytes > 0 ? bytes : undefined;
}

function parseCluster(value: unknown): Record<string, string> | undefined {
  const pairs: [string, string][] =
    typeof value === 'object' && value !== null
      ? Object.entries(value).map(([name, address]) => [name, String(address)])
      : String(value)
          .split(',')
          .filter((pair) => pair.trim() !== '')
          .map((pair) => [pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1)]);
  const trimmed = pairs.map(([name, address]): [string, string] => [name.trim(), address.trim()]);
  if (trimmed.some(([name, address]) => name === '' || !isAddress(address))) return undefined;
  const cluster = Object.fromEntries(trimmed);
  return Object.keys(cluster).length === pairs.length ? cluster : undefined;
}

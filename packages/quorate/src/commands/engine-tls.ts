/** The certificates for an `--engine`. Only flags count: the variables are those of a cluster, whose authority is not the engine's. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SettingsError } from '../settings-error.ts';
import { type ClientTlsFlags, clientTlsOf } from '../tls-settings.ts';

/** As `tls.connect` takes them. */
export interface EngineTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

const FILES = { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key' } as const;

/** Undefined without any such flag. A directory needs only its `ca.crt`. */
export function engineTlsOf(flags: ClientTlsFlags): EngineTls | undefined {
  if (flags.tlsNames !== undefined)
    throw new SettingsError('--tls-names is for quorate://: give other engines by a name that their certificate has');
  if (clientTlsOf(flags) === undefined) return undefined;
  const named = { ca: flags.tlsCa, cert: flags.tlsCert, key: flags.tlsKey };
  const tls: Partial<Record<keyof EngineTls, string>> = {};
  for (const part of ['ca', 'cert', 'key'] as const) {
    const within = flags.tls === undefined ? undefined : join(flags.tls, FILES[part]);
    const path = named[part] ?? (within !== undefined && (part === 'ca' || existsSync(within)) ? within : undefined);
    if (path !== undefined) tls[part] = textOf(named[part] === undefined ? '--tls' : `--tls-${part}`, path);
  }
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new SettingsError('a certificate needs its key: give both --tls-cert and --tls-key, or neither');
  return tls;
}

function textOf(flag: string, path: string): string {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw new SettingsError(`${flag}: ${path} cannot be read (${Object(error).code})`);
  }
  if (!text.includes('-----BEGIN ')) throw new SettingsError(`${flag}: ${path} has no certificate or key as PEM`);
  return text;
}

/** What an engine advises a program to give, for who types a command. */
export const namingFlags = (message: string): string =>
  message.replace(/\btls\.(ca|cert|key)\b/g, '--tls-$1').replace(', or give the name as tls.servername', '');

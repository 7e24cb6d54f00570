/** The certificates for an `--engine`. Only flags count: the variables are those of a cluster, whose authority is not the engine's. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SettingsError } from '../../config/settings-error.ts';
import { type ClientTlsFlags, clientTlsOf } from '../../config/tls-settings.ts';

/** As `tls.connect` takes them. */
export interface EngineTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly servername?: string;
  /** An intermediate authority is trusted without its root, as by the other commands. */
  readonly allowPartialTrustChain?: true;
}

const FILES = { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key' } as const;

/** Undefined without any such flag. A directory needs only its `ca.crt`. */
export function engineTlsOf(flags: ClientTlsFlags): EngineTls | undefined {
  const options = clientTlsOf(flags);
  if (options === undefined) return undefined;
  const [servername, ...others] = options.names ?? [];
  if (others.length > 0) throw new SettingsError('--tls-names takes one name here, which all servers must have');
  const named = { ca: flags.tlsCa, cert: flags.tlsCert, key: flags.tlsKey };
  const tls: Partial<Record<keyof typeof FILES, string>> = {};
  for (const part of ['ca', 'cert', 'key'] as const) {
    const within = flags.tls === undefined ? undefined : join(flags.tls, FILES[part]);
    const path = named[part] ?? (within !== undefined && (part === 'ca' || existsSync(within)) ? within : undefined);
    if (path !== undefined) tls[part] = textOf(named[part] === undefined ? '--tls' : `--tls-${part}`, path);
  }
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new SettingsError('a certificate needs its key: give both --tls-cert and --tls-key, or neither');
  if (tls.key !== undefined && (!tls.key.includes('PRIVATE KEY') || /[ ,]ENCRYPTED/.test(tls.key)))
    throw new SettingsError('--tls-key must have a private key without a passphrase');
  return { ...tls, ...(servername && { servername }), ...(tls.ca && { allowPartialTrustChain: true }) };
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
  message.replace(/\btls\.(ca|cert|key)\b/g, '--tls-$1').replace('tls.servername', '--tls-names');

/** The server closed the connection before the client was ready, and the client library gave no error of its own. */
export class ConnectionClosedError extends Error {
  readonly reason = 'connection-closed';
}

const HUNG_UP = /ECONNRESET|EPIPE|is closed|closed unexpectedly|disconnected before|Cluster is ended/;

/** In the order in which they are tried: what a client of Redis says at its first connection, and what may help. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/altnames/, 'give the name in its certificate as --tls-names'],
  [/self.signed|issuer certificate|verify the first/, 'give its authority as --tls-ca'],
  [/alert.*(?:certificate|unknown ca)/, 'give a certificate that it trusts as --tls-cert and --tls-key'],
];
const HUNG_UP_ADVICE =
  'it may not speak TLS there, or want --tls-cert and --tls-key; nodes of a cluster may need --tls-names';

/** For errors of a connection that is made before there is an engine to explain them. */
export function withTlsAdvice(error: unknown, usesTls: boolean): unknown {
  if (!(error instanceof Error)) return error;
  const { message } = error;
  const hasHungUp = error instanceof ConnectionClosedError || HUNG_UP.test(message);
  const fallback = usesTls ? HUNG_UP_ADVICE : 'if it speaks only TLS, say rediss://';
  const specific = usesTls ? ADVICE.find(([words]) => words.test(message))?.[1] : undefined;
  const advice = specific ?? (hasHungUp ? fallback : undefined);
  return advice === undefined ? error : new Error(`${message.trim()}: ${advice}`, { cause: error });
}

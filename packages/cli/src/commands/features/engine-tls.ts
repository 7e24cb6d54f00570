/**
 * TLS settings for `--engine`. Only flags are read: the TLS environment variables describe a Quorate cluster, whose CA
 * is usually not the database's.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BackendTls } from '@quorate/engines';
import { decodeText, TextEncodingError } from '@quorate/env/node';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type ClientTlsFlags, clientTlsOf } from 'quorate/internal/config/tls-settings';

const FILES = { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key' } as const;

/**
 * Reads the files named by the TLS flags. Returns undefined if no such flag is set. A directory needs only `ca.crt`.
 */
export function engineTlsOf(flags: ClientTlsFlags): BackendTls | undefined {
  const options = clientTlsOf(flags);
  if (options === undefined) return undefined;
  const [servername, ...others] = options.names ?? [];
  if (others.length > 0)
    throw new SettingsError("--tls-names accepts only one name with --engine; every server's certificate must have it");
  const named = { ca: flags.tlsCa, cert: flags.tlsCert, key: flags.tlsKey };
  const tls: Partial<Record<keyof typeof FILES, string>> = {};
  for (const part of ['ca', 'cert', 'key'] as const) {
    const within = flags.tls === undefined ? undefined : join(flags.tls, FILES[part]);
    const path = named[part] ?? (within !== undefined && (part === 'ca' || existsSync(within)) ? within : undefined);
    if (path !== undefined) tls[part] = textOf(named[part] === undefined ? '--tls' : `--tls-${part}`, path);
  }
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new SettingsError('a certificate needs its key: pass both --tls-cert and --tls-key, or neither');
  if (tls.key !== undefined && (!tls.key.includes('PRIVATE KEY') || /[ ,]ENCRYPTED/.test(tls.key)))
    throw new SettingsError('--tls-key must contain a private key without a passphrase');
  return { ...tls, ...(servername && { servername }), ...(tls.ca && { allowPartialTrustChain: true }) };
}

function textOf(flag: string, path: string): string {
  let text: string;
  try {
    text = decodeText(readFileSync(path));
  } catch (error) {
    if (error instanceof TextEncodingError)
      throw new SettingsError(`${flag}: ${path} has no certificate or key in PEM format: ${error.message}`);
    throw new SettingsError(`${flag}: ${path} cannot be read (${Object(error).code})`);
  }
  if (!text.includes('-----BEGIN '))
    throw new SettingsError(`${flag}: ${path} has no certificate or key in PEM format`);
  return text;
}

/** Replaces option names such as `tls.ca` in an engine's message with the matching command-line flags. */
export const namingFlags = (message: string): string =>
  message.replace(/\btls\.(ca|cert|key)\b/g, '--tls-$1').replace('tls.servername', '--tls-names');

const HUNG_UP = /ECONNRESET|EPIPE|is closed|closed unexpectedly|disconnected before|Cluster is ended/;

/** Advice for the TLS errors that Node.js reports when a Redis client first connects. The first match wins. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/altnames/, "pass the name in the server's certificate as --tls-names"],
  [/self.signed|issuer certificate|verify the first/, "pass the server's CA certificate as --tls-ca"],
  [/alert.*(?:certificate|unknown ca)/, 'pass a certificate that the server trusts as --tls-cert and --tls-key'],
];
const HUNG_UP_ADVICE =
  'the server may not use TLS on that port, or may require --tls-cert and --tls-key; cluster nodes may need --tls-names';

/**
 * Appends TLS advice to a connection error. The client connects before the engine exists, so the engine cannot do this.
 */
export function withTlsAdvice(error: unknown, usesTls: boolean): unknown {
  if (!(error instanceof Error)) return error;
  const { message } = error;
  if (Object(error).reason === 'tls') return new Error(namingFlags(message), { cause: error });
  const hasHungUp = Object(error).reason === 'connection-closed' || HUNG_UP.test(message);
  const fallback = usesTls ? HUNG_UP_ADVICE : 'if the server requires TLS, use rediss://';
  const specific = usesTls ? ADVICE.find(([words]) => words.test(message))?.[1] : undefined;
  const advice = specific ?? (hasHungUp ? fallback : undefined);
  return advice === undefined ? error : new Error(`${message.trim()}: ${advice}`, { cause: error });
}

/** Certificates, as nodes and clients are given them: by options, by flags, by variables. */
import type { TlsOptions, TlsVersion } from '@quorate/env/node';
import { SettingsError } from './settings-error.ts';

/** Of a node. */
export interface TlsSettings {
  /** A directory with `tls.crt`, `tls.key` and `ca.crt`: everything this node serves speaks TLS, and whoever calls has to show a certificate. */
  readonly tls: string | undefined;
  /** In place of those files, or of some. */
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly tlsCa: string | undefined;
  /** Host names, addresses or common names that the other nodes' certificates are for. Default: the addresses by which they are called. */
  readonly tlsNames: readonly string[];
  readonly tlsMinVersion: TlsVersion;
  /** Clients may come without a certificate. */
  readonly tlsAnyClient: boolean;
}

/** Undefined for a node that speaks plain text. */
export function tlsOptionsOf(settings: TlsSettings & { readonly insecure: boolean }): TlsOptions | undefined {
  const { tls: directory, tlsCert: cert, tlsKey: key, tlsCa: ca } = settings;
  if ([directory, cert, key, ca].every((each) => each === undefined)) return undefined;
  return {
    ...{ directory, cert, key, ca },
    names: settings.tlsNames,
    minVersion: settings.tlsMinVersion,
    anyClient: settings.tlsAnyClient,
    plainToo: settings.insecure,
  };
}

/** As flags of a command give them. */
export interface ClientTlsFlags {
  readonly tls?: string | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  /** With commas. */
  readonly tlsNames?: string | undefined;
}

/** Undefined for a client that speaks plain text. */
export function clientTlsOf(flags: ClientTlsFlags): TlsOptions | undefined {
  const { tls: directory, tlsCa: ca, tlsCert: cert, tlsKey: key, tlsNames = '' } = flags;
  const names = tlsNames.split(',').filter((name) => name.trim() !== '');
  if ([directory, ca, cert, key].some((each) => each !== undefined)) return { directory, ca, cert, key, names };
  if (names.length === 0) return undefined;
  throw new SettingsError('tlsNames says whom to trust, and no certificate is given: add tlsCa, or tls');
}

/**
 * By variables. Those of a node's settings, which have no `CLIENT` in their names, are what is left: so commands work where only they are set, as in the node's
 * container, and a shell that is set up for commands does not set up nodes.
 */
export function clientTlsFrom(environment: Readonly<Record<string, string | undefined>>): TlsOptions | undefined {
  const given = (name: string): string | undefined =>
    (environment[`QUORATE_CLIENT_${name}`] ?? environment[`QUORATE_${name}`]) || undefined;
  return clientTlsOf({
    tls: given('TLS'),
    tlsCa: given('TLS_CA'),
    tlsCert: given('TLS_CERT'),
    tlsKey: given('TLS_KEY'),
    tlsNames: given('TLS_NAMES'),
  });
}

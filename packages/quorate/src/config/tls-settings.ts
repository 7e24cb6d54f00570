/** Reads the TLS settings of nodes and clients from options, flags and environment variables. */
import type { TlsOptions, TlsVersion } from '@quorate/env/node';
import { SettingsError } from './settings-error.ts';

/** The TLS settings of a node. */
export interface TlsSettings {
  /**
   * Directory with `tls.crt`, `tls.key` and `ca.crt`. If set, the node requires TLS and a client certificate on its
   * ports. Default: none.
   */
  readonly tls: string | undefined;
  /** Certificate file. Default: `tls.crt` in the `tls` directory. */
  readonly tlsCert: string | undefined;
  /** Private key file. Default: `tls.key` in the `tls` directory. */
  readonly tlsKey: string | undefined;
  /** File of trusted CA certificates. Default: `ca.crt` in the `tls` directory. */
  readonly tlsCa: string | undefined;
  /**
   * Host names, addresses or common names to accept in the certificates of other nodes. Default: the addresses used to
   * connect to them.
   */
  readonly tlsNames: readonly string[];
  /** Minimum TLS version. Default: `1.2`. */
  readonly tlsMinVersion: TlsVersion;
  /** Accepts clients that present no certificate. Default: false. */
  readonly tlsAnyClient: boolean;
}

/** Returns undefined if the node does not use TLS. */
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

/** The TLS flags of a command. */
export interface ClientTlsFlags {
  readonly tls?: string | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  /** A comma-separated list. */
  readonly tlsNames?: string | undefined;
}

/** Returns undefined if the client does not use TLS. */
export function clientTlsOf(flags: ClientTlsFlags): TlsOptions | undefined {
  const { tls: directory, tlsCa: ca, tlsCert: cert, tlsKey: key, tlsNames = '' } = flags;
  const names = tlsNames.split(',').filter((name) => name.trim() !== '');
  if ([directory, ca, cert, key].some((each) => each !== undefined)) return { directory, ca, cert, key, names };
  if (names.length === 0) return undefined;
  throw new SettingsError('tlsNames is set but no certificate is given: also set tlsCa or tls');
}

/**
 * Reads a client's TLS options from `QUORATE_CLIENT_TLS*`, falling back to the node's `QUORATE_TLS*` variables.
 *
 * The fallback lets commands work inside a node's container. The separate names keep a shell that is configured for
 * commands from also configuring nodes.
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

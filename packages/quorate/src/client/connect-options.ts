import type { ClientOptions } from '@quorate/cluster/client';
import type { TlsOptions } from '@quorate/env/node';

/**
 * TLS settings of a client. Certificates and keys are PEM strings or file paths. Files are reloaded when they change.
 */
export type ClientTls = Omit<TlsOptions, 'anyClient' | 'plainToo'>;

/**
 * The options of `connect()`.
 *
 * @example
 * const client = await connect({ endpoints: ['10.0.0.1:7410', '10.0.0.2:7410'], tls: '/etc/quorate/client' });
 */
export interface ConnectOptions extends Omit<ClientOptions, 'env'> {
  /**
   * TLS settings: the path of a directory with `ca.crt`, `tls.crt` and `tls.key`, or an object that sets them
   * individually. `false` disables TLS and ignores the environment.
   *
   * Default: the environment variables `QUORATE_CLIENT_TLS`, `QUORATE_CLIENT_TLS_CA`, `QUORATE_CLIENT_TLS_CERT` and
   * `QUORATE_CLIENT_TLS_KEY`, or no TLS if none is set.
   */
  readonly tls?: string | ClientTls | false | undefined;
}

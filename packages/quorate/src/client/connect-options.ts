import type { ClientOptions } from '@quorate/cluster/client';
import type { TlsOptions } from '@quorate/env/node';

/** How a client speaks TLS: PEM texts, or files that hold them and are read again when they change. */
export type ClientTls = Omit<TlsOptions, 'anyClient' | 'plainToo'>;

export interface ConnectOptions extends Omit<ClientOptions, 'env'> {
  /**
   * For a cluster with certificates: the directory with `ca.crt`, `tls.crt` and `tls.key`, or each by itself. Default: what the variables `QUORATE_CLIENT_TLS`,
   * `QUORATE_CLIENT_TLS_CA`, `QUORATE_CLIENT_TLS_CERT` and `QUORATE_CLIENT_TLS_KEY` say; `false`: plain text, whatever they say.
   */
  readonly tls?: string | ClientTls | false | undefined;
}

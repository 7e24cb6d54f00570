import type { TlsOptions } from '@quorate/env/node';

interface Listener {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
}

/**
 * Explicit etcd and HTTP listeners, which replace those derived from the node's settings. `quorate etcd` needs them
 * because etcd allows several addresses and separate client certificates.
 */
export interface Listeners {
  readonly etcd: readonly Listener[];
  /** TLS options for the listeners that have `isSecure` set. */
  readonly tls: TlsOptions | undefined;
  /** The URLs advertised to clients. */
  readonly clientUrls: readonly string[];
  /** Interval between progress notifications on an idle watch that requested them. Default: ten minutes. */
  readonly progressIntervalMs?: number | undefined;
  /** The listener for health checks and metrics. It does not serve the dashboard, which would expose stored data. */
  readonly http: Listener | undefined;
}

import type { TlsOptions } from '@quorate/env/node';

interface Place {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
}

/** Where a node serves etcd's clients and HTTP, other than by its settings: as etcd itself has it, with several addresses and certificates of their own. */
export interface Faces {
  readonly etcd: readonly Place[];
  /** For those places that are secure. */
  readonly tls: TlsOptions | undefined;
  /** Where clients are told to connect. */
  readonly clientUrls: readonly string[];
  /** How often a silent watch that has asked for it hears the revision. Default: ten minutes. */
  readonly progressIntervalMs?: number | undefined;
  /** Health and metrics, without the pages that show what is stored. */
  readonly http: Place | undefined;
}

/** Options of a `ServiceRegistry`. */
import type { CheckStatus, Instance, Registration } from './instance.ts';
import type { ServiceCatalogOptions } from './service-catalog.ts';

export interface ServiceRegistryOptions extends ServiceCatalogOptions {
  /** An instance is removed after being critical for this long. Default 600,000. */
  readonly removeCriticalMs?: number;
  /** Maximum lease expiries per second. Further ones are delayed, to avoid flooding watchers. Default 750. */
  readonly expiriesPerSecondMax?: number;
  /** Maximum number of watchers. Default 100,000. */
  readonly watchersMax?: number;
  /**
   * Validates a registration and returns an error message. Default: `registrationFault`, which enforces what DNS can
   * serve.
   */
  readonly faultOf?: (registration: Registration) => string | undefined;
}

export interface InstanceName {
  readonly service: string;
  readonly id: string;
}

export type ServiceRegistryInput =
  /** Registering an existing id replaces its registration, and keeps the state of the checks that it still lists. */
  | { readonly kind: 'register'; readonly registration: Registration }
  | ({ readonly kind: 'renew' | 'deregister' | 'drain' | 'undrain' } & InstanceName)
  | ({
      readonly kind: 'report';
      readonly check: string;
      readonly status: CheckStatus;
      readonly output?: string;
    } & InstanceName)
  /** Takes over from another registry. Every lease restarts with its full TTL plus `extendMs` (see `LeaseTable`). */
  | {
      readonly kind: 'take-over';
      readonly instances: Iterable<Instance>;
      readonly revision: number;
      readonly extendMs: number;
    }
  | { readonly kind: 'tick' };

export type ServiceRegistryEffect =
  | ({ readonly kind: 'registered'; readonly revision: number } & InstanceName)
  | ({ readonly kind: 'renewed'; readonly ttlMs: number } & InstanceName)
  /** `full`: retry later. `unknown`: register again. `unknown-check`: the instance did not register that check. */
  | ({
      readonly kind: 'refused';
      readonly why: 'full' | 'invalid' | 'unknown' | 'unknown-check';
      readonly detail: string;
    } & InstanceName)
  | ({ readonly kind: 'lost' } & InstanceName)
  | ({ readonly kind: 'removed'; readonly why: 'deregistered' | 'critical' } & InstanceName);

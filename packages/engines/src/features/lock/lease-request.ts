/** What a feature passes to a lease driver, and the events that it gets back. */
import type { LeaseStore } from '../../ports/backend.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';

export interface LeaseRequest {
  readonly name: string;
  readonly ttlMs: number;
  /** If false, the driver reports `refused` instead of waiting for another holder. */
  readonly waits: boolean;
  /** Delays the first request briefly, so that waiters in other processes can acquire the lock. */
  readonly yields: boolean;
  /** How long the backend may take to give its first response. */
  readonly timeoutMs: number;
  /** See `AcquireRequest.mayOverlap`. */
  readonly mayOverlap: boolean;
  /** See `AcquireRequest.isNewWork`. */
  readonly isNewWork?: boolean;
  /** True for background work that can wait for days. It waits in the wait loop instead of the backend's wait queue. */
  readonly isStandby: boolean;
  /** Replaces the backend's `acquire`, so that several leases can share a request. */
  readonly acquirer?: Pick<LeaseStore, 'acquire'> | undefined;
}

export interface LeaseEvents {
  acquired(token: bigint): void;
  renewed(): void;
  /** Called at least a tenth of the TTL before the backend may grant the lease to another process. */
  lost(reason: EngineError): void;
  /** Another process holds the lease, and `waits` is false. */
  refused(): void;
  /** Another process holds the lease, and the driver keeps waiting. */
  waiting(): void;
  /** A request failed, and the driver will retry. */
  retrying(error: EngineError): void;
  failed(error: unknown): void;
}

import type { Instant } from '../../base/index.ts';

export interface ActorHostOptions {
  /** Number of partitions. Must match the directory's setting. */
  readonly partitions: number;
  /** Lease duration. Must match the directory's setting. */
  readonly leaseMs: number;
  /** How long before its lease expires the host stops. Use at least a tenth of `leaseMs`. Default: a fifth. */
  readonly marginMs?: number;
  /** Interval between lease renewals. The default and maximum is a third of `leaseMs`. */
  readonly renewMs?: number;
  /** An actor is deactivated after being idle for this long. Default 120,000. */
  readonly idleMs?: number;
  /** Maximum number of activations, including those being deactivated. Default 100,000. */
  readonly actorsMax?: number;
  /** Maximum number of messages waiting for activation, across all actors. Default 10,000. */
  readonly bufferedMax?: number;
}

/** The fencing token that accompanies every read and write of an activation. See `FenceTable`. */
export interface Fence {
  readonly partition: number;
  readonly generation: number;
  readonly activation: number;
}

export type HostInput<M> =
  /** The host has joined the directory and starts renewing its lease. */
  | { readonly kind: 'start' }
  | { readonly kind: 'renewed'; readonly id: number }
  /** The directory does not know this host, so it has lost all its partitions. */
  | { readonly kind: 'unknown-host' }
  | { readonly kind: 'grant' | 'revoke'; readonly partition: number; readonly generation: number }
  | {
      readonly kind: 'message';
      readonly actor: string;
      readonly message: M;
      readonly deadline?: Instant | undefined;
    }
  /** The actor has loaded its state and accepts messages, or failed to load it. */
  | { readonly kind: 'activated' | 'activation-failed'; readonly actor: string; readonly activation: number }
  /** A message that was delivered has been handled. */
  | { readonly kind: 'handled'; readonly actor: string; readonly activation: number }
  /** The activation has ended. May be sent unprompted if the store reports a newer owner. */
  | { readonly kind: 'deactivated'; readonly actor: string; readonly activation: number }
  /** Deactivates the actor that has been idle longest, if any. For limits that the driver enforces, such as memory. */
  | { readonly kind: 'evict' }
  | { readonly kind: 'tick' };

/**
 * Why a message was not delivered. It has had no effect.
 *
 * - `not-owner`, `moving`, `no-lease`: look up the owner in the directory again.
 * - `full`: too many messages are buffered.
 * - `not-activated`: the actor's state could not be loaded.
 * - `expired`: the message's deadline passed.
 */
export type HostRejection = 'not-owner' | 'moving' | 'no-lease' | 'full' | 'not-activated' | 'expired';

/**
 * Why an actor is deactivated: it is `idle`, is `evicted` to free a slot, or its partition is `revoked`. In these cases
 * it finishes its work first. With `lost`, another host may already own it, so it must stop immediately and write
 * nothing more.
 */
export type DeactivationReason = 'idle' | 'evicted' | 'revoked' | 'lost';

export type HostEffect<M> =
  | { readonly kind: 'renew'; readonly id: number }
  | { readonly kind: 'confirmed' | 'released'; readonly partition: number; readonly generation: number }
  /** Load the actor's state using `fence`, then report `activated` or `activation-failed`. */
  | { readonly kind: 'activate'; readonly actor: string; readonly activation: number; readonly fence: Fence }
  /** Handle the message, then report `handled`. */
  | {
      readonly kind: 'deliver';
      readonly actor: string;
      readonly activation: number;
      readonly message: M;
      readonly deadline: Instant | undefined;
    }
  /**
   * Stop the actor, then report `deactivated`. May arrive during activation, and may be repeated with reason `lost`
   * even if the actor has just stopped.
   */
  | {
      readonly kind: 'deactivate';
      readonly actor: string;
      readonly activation: number;
      readonly reason: DeactivationReason;
    }
  | { readonly kind: 'rejected'; readonly actor: string; readonly message: M; readonly why: HostRejection }
  /** This host has lost all its partitions. It may rejoin under a new id. */
  | { readonly kind: 'excluded' };

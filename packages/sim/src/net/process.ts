import type { SimEvent } from '../engine/sim-event.ts';

/** The network's view of the process that owns a socket. */
export interface NetProcess {
  readonly isAlive: boolean;
  /** Returns true if the event may run now. A paused process queues it, and a dead one drops it. */
  admit(event: SimEvent): boolean;
  /** Calls `flush` at the end of the current event loop iteration. */
  flushAtEnd(target: { flush(): void }): void;
}

/** Parameters of the simulated TCP stack. */
export interface NetLimits {
  /** A connection is congested when it has more unsent bytes than this. */
  readonly highWaterBytes: number;
  /** Maximum bytes in flight or unread by the peer's process. */
  readonly windowBytes: number;
  readonly connectTimeoutMs: number;
  /** A connection times out after this long without traffic from the peer. */
  readonly deadAfterMs: number;
  /** How long a closing endpoint that has sent all its data waits for the peer to close. */
  readonly lingerMs: number;
  /** How long a closing endpoint with unsent data waits for a peer that is not reading. */
  readonly stalledMs: number;
}

export const DEFAULT_NET_LIMITS: NetLimits = {
  highWaterBytes: 1024 * 1024,
  windowBytes: 512 * 1024,
  connectTimeoutMs: 10_000,
  deadAfterMs: 25_000,
  lingerMs: 2_000,
  stalledMs: 6_000,
};

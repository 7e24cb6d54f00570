import type { Delay } from '../random/index.ts';

/** The properties of one direction between two nodes. Rates are probabilities per packet. */
export interface LinkQuality {
  readonly latency: Delay;
  /** The loss rate. A lost datagram is dropped; a lost TCP segment is delayed by retransmission. */
  readonly loss: number;
  /** The rate at which datagrams are duplicated. */
  readonly duplicate: number;
  /** The rate at which datagrams are delayed by up to ten mean latencies, so that later ones overtake them. */
  readonly reorder: number;
  /** The rate at which a TCP write is split into chunks at random offsets. */
  readonly split: number;
  /** The rate at which a TCP write resets the connection instead. */
  readonly reset: number;
  readonly bytesPerMs: number;
}

/** A good local network: 0.25 ms one way, no loss, and occasionally split writes. */
export const DEFAULT_QUALITY: LinkQuality = {
  latency: { minMs: 0.15, meanMs: 0.1 },
  loss: 0,
  duplicate: 0,
  reorder: 0,
  split: 0.05,
  reset: 0,
  bytesPerMs: Number.POSITIVE_INFINITY,
};

/** The quality of traffic within one machine, which is not affected by network degradation. */
export const LOOPBACK_QUALITY: LinkQuality = { ...DEFAULT_QUALITY, latency: { minMs: 0.02, meanMs: 0.01 } };

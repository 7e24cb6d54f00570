import type { Delay } from '../random/index.ts';
import type { DiskOperationKind } from './faults.ts';

/** A pending request to the device. */
export interface DiskOperation {
  readonly kind: DiskOperationKind;
  readonly path: string;
  /** Number of bytes to read or write, used for latency and tracing. */
  readonly sizeBytes: number;
  /** The data of a write. */
  readonly chunks: readonly Uint8Array[] | undefined;
  /** Executes the request and settles its promise. Does nothing if its process has ended. */
  perform(): void;
}

/** Decides when an operation executes. It must not call `perform` synchronously from `schedule`. */
export interface DiskScheduler {
  schedule(operation: DiskOperation, delayUs: number): void;
}

export interface DiskLatency {
  readonly query: Delay;
  readonly read: Delay;
  readonly write: Delay;
  readonly sync: Delay;
  readonly names: Delay;
  /** Throughput. The transfer time is added to the latency of reads and writes. */
  readonly bytesPerMs: number;
}

/** Roughly the latencies of a good SSD. */
export const DEFAULT_DISK_LATENCY: DiskLatency = {
  query: { minMs: 0.02, meanMs: 0.02 },
  read: { minMs: 0.05, meanMs: 0.05 },
  write: { minMs: 0.02, meanMs: 0.02 },
  sync: { minMs: 0.3, meanMs: 0.3 },
  names: { minMs: 0.05, meanMs: 0.05 },
  bytesPerMs: 500_000,
};

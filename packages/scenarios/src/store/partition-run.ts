import { StoreRun, type StoreSeedOptions } from './store-run.ts';

export interface PartitionSeedOptions extends StoreSeedOptions {
  /** Number of replicas of each key. */
  readonly replicas: number;
  /** Whether other processes stand in for unreachable replicas (sloppy quorum). */
  readonly sloppy: boolean;
}

/** A `StoreRun` with partitioned stores, for which `replicas` is required. */
export class PartitionRun extends StoreRun {
  constructor(options: PartitionSeedOptions) {
    super(options);
  }
}

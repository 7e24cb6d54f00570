/** The fields of the `/data` response that the dashboard uses. */
export interface DataStatus {
  readonly processes: readonly DataProcess[];
  readonly partitions: readonly {
    readonly replicas: number;
    readonly partition: number;
    readonly owners: readonly string[];
    readonly next: readonly string[];
  }[];
  /** Keys with concurrent values. Null if the user may not read all keys. */
  readonly siblings:
    | readonly { readonly store: string; readonly key: string; readonly values: readonly string[] }[]
    | null;
}

export interface DataProcess {
  readonly address: string;
  readonly state: 'alive' | 'suspect' | 'dead' | 'left';
  readonly sinceMs: number;
  /** Whether this process served the response. */
  readonly isSelf: boolean;
  /** Null if the process has never responded. Counters that its release lacks are absent. */
  readonly figures: {
    /** Anti-entropy rounds over all data that found a difference. */
    readonly differences: number;
    /** Anti-entropy rounds over one partition that found a difference. */
    readonly partitionDifferences?: number;
    /** Stale replicas that were fixed by read repair. */
    readonly repairs?: number;
    /** Partitions held for unreachable replicas (hinted handoff). */
    readonly partitionsLent?: number;
  } | null;
  readonly problem: string | null;
}

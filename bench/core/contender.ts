/** The client operations that the `core` benchmark measures on each implementation. */
export interface Contender {
  /** The label in the results table. */
  readonly name: string;
  put(key: string, value: Uint8Array): Promise<unknown>;
  /** A linearizable read of one key. */
  get(key: string): Promise<unknown>;
  /** A linearizable read of `count` keys, starting at `from`. */
  page(from: string, count: number): Promise<unknown>;
  /**
   * Opens `count` watches on one key, each calling `seen` once per change. Resolves, when all are established, with a
   * function that cancels them.
   */
  watch(key: string, count: number, seen: () => void): Promise<() => Promise<void>>;
  close(): Promise<void>;
}

/** Three server processes on loopback. They store data on the local disk and fsync before every acknowledgement. */
export interface Cluster {
  readonly name: string;
  /** The IDs of the running processes. */
  readonly pids: readonly number[];
  /** Waits for a leader and returns its index. */
  leader(): Promise<number>;
  kill(index: number): Promise<void>;
  restart(index: number): Promise<void>;
  stop(): Promise<void>;
}

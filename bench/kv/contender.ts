/**
 * The operations that the `kv` benchmark measures on each implementation. Every write is durable on two of three
 * replicas.
 */
export interface KvContender {
  readonly name: string;
  /** Creates the accounts from `first` to `first + count - 1`, each with `OPENING_BALANCE`. */
  openAccounts(first: number, count: number): Promise<void>;
  /**
   * Reads both balances and moves one unit, retrying after conflicts. Resolves with false if it gave up because
   * `isOver` returned true.
   */
  transfer(from: number, to: number, isOver: () => boolean): Promise<boolean>;
  close(): Promise<void>;
}

/** The operations of YCSB. Reads and scans are linearizable. */
export interface RecordContender extends KvContender {
  write(record: number, value: Uint8Array): Promise<unknown>;
  read(record: number): Promise<unknown>;
  scan(first: number, count: number): Promise<unknown>;
}

/** High enough that no account runs dry. */
export const OPENING_BALANCE = 1_000_000_000;

/** Calls `run` for consecutive parts of a range, several at a time. */
export async function inBatches(
  first: number,
  count: number,
  size: number,
  run: (numbers: readonly number[]) => Promise<unknown>,
): Promise<void> {
  let next = first;
  const work = async (): Promise<void> => {
    while (next < first + count) {
      const start = next;
      next += size;
      await run(Array.from({ length: Math.min(size, first + count - start) }, (_, offset) => start + offset));
    }
  };
  await Promise.all(Array.from({ length: 8 }, work));
}

/** The storage of durable actors: rows in shards, where each shard accepts writes from one owner. */

/** One period of ownership of a shard. */
export interface ActorShardFence {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** A positive safe integer that increases with each owner. */
  readonly generation: number;
}

/** The address of a row. */
export interface ActorRowKey {
  /** The shard that holds the row. A key always belongs to the same shard. */
  readonly shard: number;
  /** 1 to 900 printable ASCII characters. */
  readonly key: string;
}

/** Replaces or deletes a row. */
export interface ActorWrite {
  /** The row's key. */
  readonly key: string;
  /** Printable ASCII, and not empty. Undefined deletes the row. */
  readonly value: string | undefined;
  /** From when {@link ActorStore.due} lists the row, in whole milliseconds since the Unix epoch. */
  readonly dueAt: number | undefined;
  /** The `dueAt` that is stored now, for backends that maintain the index themselves. */
  readonly previousDueAt: number | undefined;
}

/** Writes to one shard, which are applied together or not at all. */
export interface ActorCommit extends ActorShardFence {
  /** Numbers the commits of a generation, from 1. */
  readonly sequence: number;
  /** At least one write, and no key twice. */
  readonly writes: readonly ActorWrite[];
}

/** A row that has a due time. */
export interface DueActorRow extends ActorRowKey {
  /** In milliseconds since the Unix epoch. */
  readonly dueAt: number;
}

/** Selects one page of {@link ActorStore.keys}. */
export interface ActorKeyQuery {
  /** The shards to search, in ascending order. The result may also have keys of other shards. */
  readonly shards: readonly number[];
  /** What the keys start with. Printable ASCII, and not empty. */
  readonly prefix: string;
  /** The `next` of the previous page. */
  readonly cursor: string | undefined;
  /** About how many keys to return. */
  readonly limit: number;
}

/** One page of {@link ActorStore.keys}. */
export interface ActorKeyPage {
  /** In any order. It may be empty although more pages follow. */
  readonly keys: readonly string[];
  /** Undefined on the last page. */
  readonly next: string | undefined;
}

/**
 * Fenced storage for `quorate/actors`. Each shard has a generation and the sequence number of its last commit. Rows
 * need no versions: the owner sends a shard's next commit only after the previous one has been confirmed.
 *
 * Every method may be repeated after a lost response. `group` names an independent set of shards, with up to 64
 * letters, digits, `_` and `-`. Lists of arguments are never empty, and results are in the same order.
 */
export interface ActorStore {
  /** The maximum number of writes in one {@link ActorCommit}, if there is one. At least 32. */
  readonly writesMax?: number;
  /**
   * Raises the generation of each shard and resets its sequence number to 0. A shard that already has this generation
   * is left unchanged. Returns false for a shard with a higher generation.
   */
  claim(group: string, fences: readonly ActorShardFence[]): Promise<readonly boolean[]>;
  /** Reads the latest values of rows. */
  load(group: string, rows: readonly ActorRowKey[]): Promise<readonly (string | undefined)[]>;
  /**
   * Applies each commit if its shard has that generation and the preceding sequence number, checked atomically with
   * the writes. Returns true if it is applied, by this request or an identical earlier one, and false if the shard is
   * in another state. The commits are for different shards.
   *
   * A rejection may have the outcome `not-applied` only if this request applied none of them.
   */
  commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]>;
  /**
   * Lists the rows that are due by `until`: the earliest `limit` of each shard, in any order.
   *
   * @param from Skips the rows that are due before this time. A store that ignores it is asked for larger pages.
   */
  due(
    group: string,
    shards: readonly number[],
    until: number,
    limit: number,
    from?: number,
  ): Promise<readonly DueActorRow[]>;
  /** Lists the keys of rows, for inspection. A row that exists throughout the listing appears at least once. */
  keys(group: string, query: ActorKeyQuery): Promise<ActorKeyPage>;
}

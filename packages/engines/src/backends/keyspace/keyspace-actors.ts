/**
 * Durable actors in etcd's data model. The keys of a shard are:
 *
 *     generation                       the current generation
 *     fence/<generation>/<sequence>    exactly one, because conditions can test that a key exists but not its value
 *     row/<key>
 *     due/<time>/<key>                 the index of due times
 */
import type {
  ActorCommit,
  ActorKeyPage,
  ActorKeyQuery,
  ActorRowKey,
  ActorShardFence,
  ActorStore,
  DueActorRow,
} from '../../ports/actor-store.ts';
import { allParts } from '../support/partial-writes.ts';
import { type Keyspace, type KeyValue, NOTHING, one, type Range, type Step } from './keyspace.ts';

/** A transaction has at most 128 steps. */
const STEPS_MAX = 128;
/** Few enough that the response stays small even if every row is large. */
const LOADS_MAX = 16;
const TIME_DIGITS = 16;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

const dueKey = (base: string, dueAt: number, key: string): string =>
  `${base}due/${String(dueAt).padStart(TIME_DIGITS, '0')}/${key}`;

export class KeyspaceActors implements ActorStore {
  /** A write takes up to three steps, and the fence two. */
  readonly writesMax: number = Math.floor((STEPS_MAX - 2) / 3);
  readonly #keyspace: Keyspace;
  readonly #prefix: string;

  constructor(keyspace: Keyspace, prefix: string) {
    this.#keyspace = keyspace;
    this.#prefix = prefix;
  }

  claim(group: string, fences: readonly ActorShardFence[]): Promise<readonly boolean[]> {
    return allParts(fences.map(({ shard, generation }) => this.#claim(this.#base(group, shard), generation)));
  }

  async load(group: string, rows: readonly ActorRowKey[]): Promise<readonly (string | undefined)[]> {
    const ranges = rows.map(({ shard, key }) => one(`${this.#base(group, shard)}row/${key}`));
    return (await this.#read(ranges, LOADS_MAX)).map(([row]) => row && decoder.decode(row.value));
  }

  commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]> {
    return allParts(commits.map((commit) => this.#commit(this.#base(group, commit.shard), commit)));
  }

  async due(
    group: string,
    shards: readonly number[],
    until: number,
    limit: number,
    from: number = 0,
  ): Promise<readonly DueActorRow[]> {
    const ranges = shards.map((shard): Range => {
      const within = `${this.#base(group, shard)}due/`;
      return { kind: 'range', from: dueKey(this.#base(group, shard), from, ''), within, limit, keysOnly: true };
    });
    const rows = (await this.#read(ranges, STEPS_MAX)).flatMap((page, index) =>
      page.map(({ key }) => {
        const rest = key.slice(ranges[index]!.within!.length);
        return { shard: shards[index]!, key: rest.slice(TIME_DIGITS + 1), dueAt: Number(rest.slice(0, TIME_DIGITS)) };
      }),
    );
    return rows.filter(({ dueAt }) => dueAt <= until);
  }

  /** The cursor is `<shard>/<key>`: where to continue. */
  async keys(group: string, { shards, prefix, cursor, limit }: ActorKeyQuery): Promise<ActorKeyPage> {
    const [first, from] = cursor === undefined ? [0, ''] : [Number.parseInt(cursor, 10), cursor.replace(/^\d+\//, '')];
    const remaining = shards.filter((shard) => shard >= first);
    const ranges = remaining.slice(0, LOADS_MAX).map((shard): Range => {
      const rows = `${this.#base(group, shard)}row/`;
      const start = shard === first && from !== '' ? from : prefix;
      return { kind: 'range', from: rows + start, within: rows + prefix, limit, keysOnly: true };
    });
    const keys: string[] = [];
    for (const [index, page] of (await this.#read(ranges, LOADS_MAX)).entries()) {
      for (const { key } of page) keys.push(key.slice(ranges[index]!.within!.length - prefix.length));
      // No printable character sorts before a space.
      if (page.length === limit) return { keys, next: `${remaining[index]}/${keys.at(-1)} ` };
    }
    return { keys, next: remaining.length > LOADS_MAX ? `${remaining[LOADS_MAX]}/` : undefined };
  }

  #base(group: string, shard: number): string {
    return `${this.#prefix}/actor/${group}/${shard}/`;
  }

  async #claim(base: string, generation: number): Promise<boolean> {
    const key = `${base}generation`;
    let stored: KeyValue | undefined;
    for (;;) {
      const previous = stored === undefined ? 0 : Number(decoder.decode(stored.value));
      if (previous >= generation) return previous === generation;
      const fences = `${base}fence/${previous}/`;
      const { succeeded, found } = await this.#keyspace.txn(
        [{ key, target: 'mod', result: 'equal', revision: stored?.modRevision ?? 0n }],
        [
          { kind: 'put', key, value: encoder.encode(String(generation)) },
          { kind: 'delete', key: fences, within: fences },
          { kind: 'put', key: `${base}fence/${generation}/0`, value: NOTHING },
        ],
        [one(key)],
      );
      if (succeeded) return true;
      stored = found[0]?.[0];
    }
  }

  async #commit(base: string, { generation, sequence, writes }: ActorCommit): Promise<boolean> {
    const [before, after] = [`${base}fence/${generation}/${sequence - 1}`, `${base}fence/${generation}/${sequence}`];
    const steps: Step[] = [
      { kind: 'delete', key: before },
      { kind: 'put', key: after, value: NOTHING },
    ];
    for (const { key, value, dueAt, previousDueAt } of writes) {
      const row = `${base}row/${key}`;
      steps.push(
        value === undefined
          ? { kind: 'delete', key: row }
          : { kind: 'put', key: row, value: encoder.encode(value), isNewWork: true },
      );
      if (dueAt === previousDueAt) continue;
      if (previousDueAt !== undefined) steps.push({ kind: 'delete', key: dueKey(base, previousDueAt, key) });
      if (dueAt !== undefined) steps.push({ kind: 'put', key: dueKey(base, dueAt, key), value: NOTHING });
    }
    const exists = { key: before, target: 'create', result: 'greater', revision: 0n } as const;
    const { succeeded, found } = await this.#keyspace.txn([exists], steps, [one(after)]);
    return succeeded || found[0]!.length > 0;
  }

  async #read(ranges: readonly Range[], perRequest: number): Promise<(readonly KeyValue[])[]> {
    const requests = Array.from({ length: Math.ceil(ranges.length / perRequest) }, (_, index) =>
      this.#keyspace.txn([], ranges.slice(index * perRequest, (index + 1) * perRequest)),
    );
    return (await Promise.all(requests)).flatMap(({ found }) => found);
  }
}

import type {
  ActorCommit,
  ActorKeyPage,
  ActorKeyQuery,
  ActorRowKey,
  ActorShardFence,
  ActorStore,
  DueActorRow,
} from '../../ports/actor-store.ts';

class Shard {
  generation = 0;
  sequence = 0;
  readonly values = new Map<string, string>();
  readonly dueAt = new Map<string, number>();
}

/** The rows of durable actors within one process. */
export class MemoryActors implements ActorStore {
  readonly #shards = new Map<string, Shard>();

  async claim(group: string, fences: readonly ActorShardFence[]): Promise<readonly boolean[]> {
    return fences.map(({ shard, generation }) => {
      const stored = this.#shard(group, shard);
      if (stored.generation < generation) Object.assign(stored, { generation, sequence: 0 });
      return stored.generation === generation;
    });
  }

  async load(group: string, rows: readonly ActorRowKey[]): Promise<readonly (string | undefined)[]> {
    return rows.map(({ shard, key }) => this.#shard(group, shard).values.get(key));
  }

  async commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]> {
    return commits.map(({ shard, generation, sequence, writes }) => {
      const stored = this.#shard(group, shard);
      if (stored.generation !== generation) return false;
      if (stored.sequence !== sequence - 1) return stored.sequence === sequence;
      stored.sequence = sequence;
      for (const { key, value, dueAt } of writes) {
        if (value === undefined) stored.values.delete(key);
        else stored.values.set(key, value);
        if (dueAt === undefined) stored.dueAt.delete(key);
        else stored.dueAt.set(key, dueAt);
      }
      return true;
    });
  }

  async due(
    group: string,
    shards: readonly number[],
    until: number,
    limit: number,
    from: number = 0,
  ): Promise<readonly DueActorRow[]> {
    return shards.flatMap((shard) =>
      [...this.#shard(group, shard).dueAt]
        .filter(([, dueAt]) => dueAt >= from && dueAt <= until)
        .sort(([, a], [, b]) => a - b)
        .slice(0, limit)
        .map(([key, dueAt]) => ({ shard, key, dueAt })),
    );
  }

  async keys(group: string, { shards, prefix, cursor = '', limit }: ActorKeyQuery): Promise<ActorKeyPage> {
    const all = shards.flatMap((shard) => [...this.#shard(group, shard).values.keys()]);
    const keys = all
      .filter((key) => key.startsWith(prefix) && key > cursor)
      .sort()
      .slice(0, limit);
    return { keys, next: keys[limit - 1] };
  }

  #shard(group: string, shard: number): Shard {
    const name = `${group}/${shard}`;
    return this.#shards.getOrInsertComputed(name, () => new Shard());
  }
}

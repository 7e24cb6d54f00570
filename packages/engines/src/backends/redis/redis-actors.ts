/**
 * Durable actors in Redis. The shards of a group are spread over 16 hash tags, so that they use several nodes of a
 * cluster while a batch needs at most 16 scripts. Each tag has a hash of fences (`<generation> <sequence>` by shard), a
 * hash of rows, and a sorted set of due times for each shard.
 */

import { readFileSync } from 'node:fs';
import type {
  ActorCommit,
  ActorKeyPage,
  ActorKeyQuery,
  ActorRowKey,
  ActorShardFence,
  ActorStore,
  DueActorRow,
} from '../../ports/actor-store.ts';
import { SMALL_BYTES } from '../support/new-work.ts';
import { allParts } from '../support/partial-writes.ts';
import { isOutOfMemory, type Run } from './client.ts';
import { scriptOf } from './script.ts';

/** Part of the stored format. */
const TAGS = 16;

const ALLOW_WHEN_FULL = readFileSync(new URL('./lua/actors/allow-when-full.lua', import.meta.url), 'utf8');

const CLAIM = scriptOf(ALLOW_WHEN_FULL, readFileSync(new URL('./lua/actors/claim.lua', import.meta.url), 'utf8'));

const LOAD = scriptOf(readFileSync(new URL('./lua/actors/load.lua', import.meta.url), 'utf8'));

const COMMIT = scriptOf(readFileSync(new URL('./lua/actors/commit.lua', import.meta.url), 'utf8'));

const COMMIT_WHEN_FULL = scriptOf(
  ALLOW_WHEN_FULL,
  { SMALL_BYTES },
  readFileSync(new URL('./lua/actors/before-commit-when-full.lua', import.meta.url), 'utf8'),
  COMMIT.text,
);

const DUE = scriptOf(readFileSync(new URL('./lua/actors/due.lua', import.meta.url), 'utf8'));

const SCAN = scriptOf(readFileSync(new URL('./lua/actors/scan.lua', import.meta.url), 'utf8'));

/** The script receives the values too, and blocks the server meanwhile. */
const SCAN_COUNT_MAX = 250;

const isTrue = (result: unknown): boolean => Number(result) === 1;

function argumentsOf({ shard, generation, sequence, writes }: ActorCommit): string[] {
  const list = [`${shard}`, `${generation} ${sequence - 1}`, `${generation} ${sequence}`, `${writes.length}`];
  for (const { key, value, dueAt, previousDueAt } of writes)
    list.push(key, value ?? '', dueAt === previousDueAt ? '' : `${dueAt ?? '-'}`);
  return list;
}

const tagOf = (prefix: string, group: string, tag: number | string): string => `{${prefix}:actors:${group}:${tag}}`;

/** Returns the keys of the shards' due times, in one list for each hash tag. */
export function dueKeysByTag(prefix: string, group: string, shards: readonly number[]): string[][] {
  const keys: string[][] = Array.from({ length: TAGS }, () => []);
  for (const shard of shards) keys[shard % TAGS]!.push(`${tagOf(prefix, group, shard % TAGS)}:due:${shard}`);
  return keys.filter((list) => list.length > 0);
}

export class RedisActors implements ActorStore {
  readonly #run: Run;
  readonly #prefix: string;

  constructor(run: Run, prefix: string) {
    this.#run = run;
    this.#prefix = prefix;
  }

  async claim(group: string, fences: readonly ActorShardFence[]): Promise<readonly boolean[]> {
    const results = await this.#byTag(group, fences, (tag, part) => {
      const list = part.flatMap(({ shard, generation }) => [`${shard}`, `${generation}`]);
      return this.#run(CLAIM, [`${tag}:fences`], list);
    });
    return results.map(isTrue);
  }

  async load(group: string, rows: readonly ActorRowKey[]): Promise<readonly (string | undefined)[]> {
    const values = await this.#byTag(group, rows, (tag, part) => {
      const keys = part.map(({ key }) => key);
      return this.#run(LOAD, [`${tag}:rows`], keys);
    });
    return values.map((value) => String(value) || undefined);
  }

  async commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]> {
    const results = await this.#byTag(group, commits, (tag, part) => {
      const keys = [`${tag}:fences`, `${tag}:rows`, ...part.map(({ shard }) => `${tag}:due:${shard}`)];
      const list = part.flatMap(argumentsOf);
      return this.#run(COMMIT, keys, list).catch((error: unknown) => {
        if (!isOutOfMemory(error)) throw error;
        return this.#run(COMMIT_WHEN_FULL, keys, list);
      });
    });
    return results.map(isTrue);
  }

  async due(
    group: string,
    shards: readonly number[],
    until: number,
    limit: number,
    from: number = 0,
  ): Promise<readonly DueActorRow[]> {
    const items = shards.map((shard) => ({ shard }));
    const pages = await this.#byTag(group, items, (tag, part) => {
      const keys = part.map(({ shard }) => `${tag}:due:${shard}`);
      return this.#run(DUE, keys, [`${until}`, `${limit}`, `${from}`]);
    });
    return (pages as unknown[][]).flatMap((page, index) =>
      Array.from({ length: page.length / 2 }, (_, row) => ({
        shard: shards[index]!,
        key: String(page[2 * row]),
        dueAt: Number(page[2 * row + 1]),
      })),
    );
  }

  /** The cursor is `<hash tag>/<cursor of HSCAN>`. */
  async keys(group: string, { shards, prefix, cursor, limit }: ActorKeyQuery): Promise<ActorKeyPage> {
    const tags = [...new Set(shards.map((shard) => `${shard % TAGS}`))];
    const [tag = tags[0]!, position = '0'] = cursor?.split('/') ?? [];
    const list = [position, `${prefix.replace(/[\\*?[\]]/g, '\\$&')}*`, `${Math.min(limit, SCAN_COUNT_MAX)}`];
    const page = (await this.#run(SCAN, [`${tagOf(this.#prefix, group, tag)}:rows`], list)) as unknown[];
    const [next, ...keys] = page.map(String);
    const following = tags[tags.indexOf(tag) + 1];
    return { keys, next: next === '0' ? following && `${following}/0` : `${tag}/${next}` };
  }

  /** Runs one script for the items of each hash tag. Each script returns a list with one result per item. */
  async #byTag<T extends { readonly shard: number }>(
    group: string,
    items: readonly T[],
    send: (tag: string, part: readonly T[]) => Promise<unknown>,
  ): Promise<unknown[]> {
    const indexes: number[][] = Array.from({ length: TAGS }, () => []);
    for (const [index, { shard }] of items.entries()) indexes[shard % TAGS]!.push(index);
    const results = new Array<unknown>(items.length);
    const sendPart = async (part: readonly number[], tag: number): Promise<void> => {
      const own = part.map((index) => items[index]!);
      const list = (await send(tagOf(this.#prefix, group, tag), own)) as unknown[];
      for (const [at, index] of part.entries()) results[index] = list[at];
    };
    await allParts(indexes.flatMap((part, tag) => (part.length === 0 ? [] : [sendPart(part, tag)])));
    return results;
  }
}

/**
 * Durable actors in Redis. The shards of a group are spread over 16 hash tags, so that they use several nodes of a
 * cluster while a batch needs at most 16 scripts. Each tag has a hash of fences (`<generation> <sequence>` by shard), a
 * hash of rows, and a sorted set of due times for each shard.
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
import { SMALL_BYTES } from '../support/new-work.ts';
import { allParts } from '../support/partial-writes.ts';
import { isOutOfMemory, type Run, scriptOf } from './client.ts';

/** Part of the stored format. */
const TAGS = 16;

/** A full server never refuses this write, which deletes nothing, nor any that follows it in the same script. */
const ALLOW_WHEN_FULL = `redis.call('hdel', KEYS[1], '')`;

/** KEYS: fences. ARGV: the shard and generation of each claim. */
const CLAIM = scriptOf(`${ALLOW_WHEN_FULL}
local results = {}
for i = 1, #ARGV, 2 do
  local stored = tonumber(string.match(redis.call('hget', KEYS[1], ARGV[i]) or '0', '^%d+'))
  local given = tonumber(ARGV[i + 1])
  if stored < given then redis.call('hset', KEYS[1], ARGV[i], ARGV[i + 1] .. ' 0') end
  results[#results + 1] = stored <= given and 1 or 0
end
return results`);

/** KEYS: rows. ARGV: their keys. Returns '' for a missing row. */
const LOAD = scriptOf(`
local values = {}
for i = 1, #ARGV do values[i] = redis.call('hget', KEYS[1], ARGV[i]) or '' end
return values`);

/**
 * KEYS: fences, rows, then the due times of each commit's shard. ARGV: for each commit its shard, the fence before and
 * after, and the number of writes, followed by the key, value and due time of each. An empty value deletes the row. A
 * due time is '' to leave it unchanged, and '-' to remove it.
 *
 * The fence is written first. A full server refuses only a script's first write, so it cannot stop a commit halfway.
 */
const COMMIT = scriptOf(`
local results, at = {}, 1
for commit = 1, #KEYS - 2 do
  local shard, after, due = ARGV[at], ARGV[at + 2], KEYS[commit + 2]
  local fence = redis.call('hget', KEYS[1], shard)
  local following = at + 4 + 3 * tonumber(ARGV[at + 3])
  if fence == ARGV[at + 1] then
    fence = after
    redis.call('hset', KEYS[1], shard, after)
    for i = at + 4, following - 1, 3 do
      if ARGV[i + 1] == '' then redis.call('hdel', KEYS[2], ARGV[i]) else redis.call('hset', KEYS[2], ARGV[i], ARGV[i + 1]) end
      if ARGV[i + 2] == '-' then redis.call('zrem', due, ARGV[i])
      elseif ARGV[i + 2] ~= '' then redis.call('zadd', due, ARGV[i + 2], ARGV[i]) end
    end
  end
  results[commit] = fence == after and 1 or 0
  at = following
end
return results`);

/**
 * A full server must accept removals, or it could not be drained. A removed actor leaves a small row of receipts. So
 * this lets commits through that add no row, and make none larger than it is or than `SMALL_BYTES`.
 */
const COMMIT_WHEN_FULL = scriptOf(`
local from, grows = 1, false
while from < #ARGV do
  local following = from + 4 + 3 * tonumber(ARGV[from + 3])
  for i = from + 4, following - 1, 3 do
    local stored = redis.call('hstrlen', KEYS[2], ARGV[i])
    grows = grows or #ARGV[i + 1] > (stored > 0 and math.max(stored, ${SMALL_BYTES}) or 0)
  end
  from = following
end
if not grows then ${ALLOW_WHEN_FULL} end
${COMMIT.text}`);

/** KEYS: the due times of each shard. ARGV: until, limit, from. Returns a list of keys and times for each shard. */
const DUE = scriptOf(`
local pages = {}
for i = 1, #KEYS do pages[i] = redis.call('zrangebyscore', KEYS[i], ARGV[3], ARGV[1], 'withscores', 'limit', 0, ARGV[2]) end
return pages`);

/** KEYS: rows. ARGV: cursor, pattern, count. Returns the next cursor, followed by the keys. */
const SCAN = scriptOf(`
local page = redis.call('hscan', KEYS[1], ARGV[1], 'match', ARGV[2], 'count', ARGV[3])
local result = { page[1] }
for i = 1, #page[2], 2 do result[#result + 1] = page[2][i] end
return result`);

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

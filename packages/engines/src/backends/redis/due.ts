/**
 * Answers `Backend.due` with one script for each server.
 *
 * Queues and actor shards have their own hash tags. A proxy routes a script by its first key, and would silently read
 * the other keys on the wrong server. So tags share a script only if their servers have reported the same `run_id`.
 * Redis Cluster refuses a script with several tags, so there each tag gets its own.
 */

import { LruMap } from '@quorate/patterns/resilience';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import { isOutage } from '../../runtime/errors/classify.ts';
import { shardNamed } from '../queue-shards/shard-store.ts';
import { ECHO } from '../support/channel-proof.ts';
import { answerDue, type DueParts, type DueRow } from '../support/due-answers.ts';
import { ENDED_STATES, retentionOf } from '../support/queue-stages.ts';
import { type Run, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';
import { WHO } from './one-server.ts';
import { FORMAT, queueKey } from './queues/layout.ts';
import type { RedisQueues } from './queues/queues.ts';
import { dueKeysByTag } from './redis-actors.ts';
import { streamKeys } from './streams/layout.ts';

/** Reads keys that share a hash tag. `kind` names its function in the script, which gets the keys and `input`. */
interface Probe {
  readonly at: number;
  readonly kind: string;
  readonly keys: readonly string[];
  readonly input?: unknown;
}

/**
 * KEYS: those of all probes. ARGV: the probes as JSON, and optionally a channel and a message to publish. Returns
 * four values per row: a query's position, then 'due' and a time, or 'record', its revision and its key.
 */
const DUE = scriptOf(`
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local rows, at = {}, nil
local function add(kind, number, key)
  for _, value in ipairs({at, kind, number, key}) do rows[#rows + 1] = value end
end
local function dueIn(ms) add('due', string.format('%.0f', ms), '') end
local function firstOf(key, afterMs)
  local score = redis.call('zrange', key, 0, 0, 'withscores')[2]
  if score then dueIn(tonumber(score) + afterMs - now) end
end

local probe = {}
function probe.queue(keys)
  local meta, ready, suspect, versioned, delayed, running = unpack(keys)
  local format, paused = unpack(redis.call('hmget', meta, 'format', 'paused'))
  if format and tonumber(format) > ${FORMAT} or not paused and redis.call('exists', ready, suspect, versioned) > 0 then return dueIn(0) end
  firstOf(delayed, 0)
  firstOf(running, 0)
end
function probe.scores(keys, afterMs)
  for i, key in ipairs(keys) do firstOf(key, afterMs[i]) end
end
function probe.stream(keys, input)
  local head, offsets = unpack(redis.call('hmget', keys[1], 'head', 'offsets'))
  local versions = 0
  for slot = 0, offsets and #cjson.decode(string.match(offsets, '%[.*')) - 1 or -1 do
    versions = versions + tonumber(string.match(redis.call('hget', keys[5], slot .. ' ' .. input.set) or '0', '^%d+'))
  end
  if (tonumber(head) or 0) ~= input.head or versions ~= input.versions then dueIn(0) end
end
function probe.lease(keys)
  local left = redis.call('pttl', keys[1])
  if left ~= -1 then dueIn(left) end
end
function probe.records(keys, input)
  for _, key in ipairs(redis.call('zrangebylex', keys[1], '[' .. input.prefix, '(' .. input.prefix .. '\\255', 'limit', 0, input.limit)) do
    add('record', string.match(redis.call('hget', keys[2], key), '^%d+'), key)
  end
end

local from = 1
for _, each in ipairs(cjson.decode(ARGV[1])) do
  at = each.at
  probe[each.kind]({unpack(KEYS, from, from + each.keys - 1)}, each.input)
  from = from + each.keys
end
if ARGV[2] then redis.pcall('publish', ARGV[2], ARGV[3]) end
return rows`);

/** Bounds the time for which one script blocks the server. */
const PROBES_MAX = 1000;
const TAGS_MAX = 100_000;

const tagOf = ({ keys: [key] }: Probe): string => key!.slice(0, key!.indexOf('}'));

function partsOf(prefix: string, keys: Keys): DueParts<Probe[]> {
  return {
    queue: (queries) =>
      queries.map(({ at, kind, name }) => ({
        at,
        kind,
        keys: (['meta', 'ready', 'suspect', 'versioned', 'delayed', 'running'] as const).map((part) =>
          queueKey(prefix, name, part),
        ),
      })),
    retention: (queries) =>
      queries.map((query) => {
        const suffixes = shardNamed(query.name) === undefined ? ENDED_STATES : [...ENDED_STATES, 'forward-checks'];
        return {
          at: query.at,
          kind: 'scores',
          keys: suffixes.map((suffix) => queueKey(prefix, query.name, suffix)),
          input: [...ENDED_STATES.map((state) => retentionOf(state, query).ms), 0],
        };
      }),
    alarms: (queries) =>
      queries.flatMap(({ at, group, shards, withinMs }) =>
        dueKeysByTag(prefix, group, shards).map((due) => ({
          at,
          kind: 'scores',
          keys: due,
          input: due.map(() => -withinMs),
        })),
      ),
    stream: (queries) =>
      queries.map(({ at, kind, name, ...input }) => ({ at, kind, keys: streamKeys(prefix, name), input })),
    lease: (queries) => queries.map(({ at, kind, name }) => ({ at, kind, keys: [keys.lease(name)] })),
    records: (queries) =>
      queries.map(({ at, kind, ...input }) => ({ at, kind, keys: [keys.index, keys.revisions], input })),
  };
}

export interface RedisDueOptions {
  readonly run: Run;
  readonly prefix: string;
  readonly keys: Keys;
  readonly queues: RedisQueues;
  /** False on a cluster, and if the application does not want `INFO` to be sent. */
  readonly mayCombineTags: boolean;
}

export class RedisDue {
  readonly #options: RedisDueOptions;
  readonly #parts: DueParts<Probe[]>;
  /** The `run_id` of the server of each hash tag. */
  readonly #servers = new LruMap<Promise<string>>(TAGS_MAX);
  #mayCombineTags: boolean;

  constructor(options: RedisDueOptions) {
    this.#options = options;
    this.#parts = partsOf(options.prefix, options.keys);
    this.#mayCombineTags = options.mayCombineTags;
  }

  answer(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    const { isNotified } = this.#options.queues;
    return answerDue(
      queries,
      this.#parts,
      (parts) => this.#send(parts.flat()),
      ({ kind }) => kind === 'queue' && isNotified,
    );
  }

  async #send(probes: readonly Probe[]): Promise<DueRow[]> {
    const tags = probes.map(tagOf);
    const combines = this.#mayCombineTags && new Set(tags).size > 1;
    try {
      const servers = combines ? await Promise.all(probes.map((probe) => this.#serverOf(probe))) : tags;
      const groups = new Map<string, Probe[][]>();
      for (const [index, server] of servers.entries()) {
        const scripts = groups.get(server) ?? [[]];
        if (scripts.at(-1)!.length === PROBES_MAX) scripts.push([]);
        scripts.at(-1)!.push(probes[index]!);
        groups.set(server, scripts);
      }
      const scripts = [...groups.values()].flat();
      return (await Promise.all(scripts.map((each, index) => this.#run(each, index === 0)))).flat();
    } catch (error) {
      if (!combines || isOutage(error)) throw error;
      this.#mayCombineTags = false;
      return this.#send(probes);
    }
  }

  #serverOf(probe: Probe): Promise<string> {
    const tag = tagOf(probe);
    let server = this.#servers.get(tag);
    if (server === undefined) {
      server = this.#options.run(WHO, probe.keys.slice(0, 1)).then((id) => (id ? String(id) : tag));
      server.catch(() => this.#servers.delete(tag));
      this.#servers.set(tag, server);
    }
    return server;
  }

  async #run(probes: readonly Probe[], mayEcho: boolean): Promise<DueRow[]> {
    const { run, queues } = this.#options;
    const input = JSON.stringify(probes.map((probe) => ({ ...probe, keys: probe.keys.length })));
    const channel = mayEcho ? queues.channelToProve() : undefined;
    const keys = probes.flatMap((probe) => probe.keys);
    const values = (await run(DUE, keys, channel === undefined ? [input] : [input, channel, ECHO])) as unknown[];
    return Array.from({ length: values.length / 4 }, (_, row) => {
      const [at, kind, number, key] = values.slice(4 * row, 4 * row + 4).map(String) as [
        string,
        string,
        string,
        string,
      ];
      return kind === 'due'
        ? { at: Number(at), inMs: Number(number) }
        : { at: Number(at), record: { key, revision: BigInt(number) } };
    });
  }
}

/**
 * Answers `Backend.due` with one script for each server.
 *
 * Queues and actor shards have their own hash tags. A proxy routes a script by its first key, and would silently read
 * the other keys on the wrong server. So tags share a script only if their servers have reported the same `run_id`.
 * Redis Cluster refuses a script with several tags, so there each tag gets its own.
 */

import { readFileSync } from 'node:fs';
import { LruMap } from '@quorate/patterns/resilience';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import { isOutage } from '../../runtime/errors/classify.ts';
import { shardNamed } from '../queue-shards/shard-store.ts';
import { ECHO } from '../support/channel-proof.ts';
import { answerDue, type DueParts, type DueRow } from '../support/due-answers.ts';
import { ENDED_STATES, retentionOf } from '../support/queues/queue-stages.ts';
import type { Run } from './client.ts';
import type { Keys } from './keys.ts';
import { WHO } from './one-server.ts';
import { FORMAT, queueKey } from './queues/layout.ts';
import type { RedisQueues } from './queues/queues.ts';
import { dueKeysByTag } from './redis-actors.ts';
import { scriptOf } from './script.ts';
import { streamKeys } from './streams/layout.ts';

/** Reads keys that share a hash tag. `kind` names its function in the script, which gets the keys and `input`. */
interface Probe {
  readonly at: number;
  readonly kind: string;
  readonly keys: readonly string[];
  readonly input?: unknown;
}

const DUE = scriptOf({ FORMAT }, readFileSync(new URL('./lua/due.lua', import.meta.url), 'utf8'));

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

/** Keys that only one may change at a time. They begin as the node was told, and are in the core: what is decided there holds for all nodes. */

import type { Core } from '@quorate/cluster/core';
import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Env } from '@quorate/env';
import { bytesFromBinary } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import { keySpecOf, keysAmong } from '../commands/key-specs.ts';
import { nameOf } from '../data/keyspace.ts';
import { Scripts } from '../lua/script-cache.ts';
import { NO_LIST, Refusal, type Reply } from '../resp/reply.ts';
import { isOutdated, readKeys, writeKeys } from './core-keys.ts';
import { Turns } from './keyed-mutex.ts';
import { Outage } from './outage-breaker.ts';
import { View } from './transaction-view.ts';

/** Of keys that others change at other nodes all the while. */
const ATTEMPTS_MAX = 100;

/** Texts alone are kept there. */
const SERVED: ReadonlySet<string> = new Set([
  ...['GET', 'SET', 'SETNX', 'SETEX', 'PSETEX', 'GETSET', 'GETDEL', 'GETEX', 'MGET', 'MSET', 'MSETNX', 'APPEND'],
  ...['STRLEN', 'GETRANGE', 'SUBSTR', 'SETRANGE', 'INCR', 'DECR', 'INCRBY', 'DECRBY', 'INCRBYFLOAT'],
  ...['GETBIT', 'SETBIT', 'BITCOUNT', 'BITPOS', 'BITOP'],
  ...['DEL', 'UNLINK', 'EXISTS', 'TOUCH', 'TYPE', 'RENAME', 'RENAMENX', 'COPY', 'OBJECT', 'MEMORY'],
  ...[
    'EXPIRE',
    'PEXPIRE',
    'EXPIREAT',
    'PEXPIREAT',
    'PERSIST',
    'TTL',
    'PTTL',
    'EXPIRETIME',
    'PEXPIRETIME',
    'EVAL',
    'EVALSHA',
  ],
]);
/** What tells or copies when a key goes, or asks before it changes that. */
const ASKS_TIME = /TTL$|EXPIRE|^(RENAME|COPY|EVAL)/;

export interface Work {
  readonly keys: readonly string[];
  readonly reads: boolean;
  readonly asksTime: boolean;
  /** Keys that must be as they were, each with the revision of its last change. */
  readonly watched?: ReadonlyMap<string, number>;
}

type Answer = Reply | undefined | Promise<Reply | undefined>;

export class Consistent {
  readonly prefixes: readonly string[];
  readonly #core: Core;
  readonly #env: Pick<Env, 'clock'>;
  readonly scripts: Scripts = new Scripts();
  readonly #turns = new Turns();
  readonly #outage: Outage;
  readonly #beginnings: readonly Uint8Array[];

  constructor(env: Pick<Env, 'clock'>, core: Core, prefixes: readonly string[]) {
    this.#env = env;
    this.#core = core;
    this.#outage = new Outage(env.clock);
    this.prefixes = prefixes;
    this.#beginnings = prefixes.map((prefix) => bytesFromBinary(prefix));
  }

  holds(key: string): boolean {
    return this.prefixes.some((prefix) => key.startsWith(prefix));
  }

  /** What a command does to such keys; undefined when it is about others, or none. */
  workOf(command: string, args: readonly Uint8Array[]): Work | undefined {
    if (!args.some((arg) => this.#mayBeAbout(arg))) return undefined;
    // It looks for itself, and changes nothing.
    const spec = command === 'WATCH' ? undefined : keySpecOf(command);
    const keys = spec === undefined ? [] : [...new Set(keysAmong(spec, args).map(nameOf))];
    const own = keys.filter((key) => this.holds(key));
    if (own.length === 0) return undefined;
    if (own.length < keys.length) throw new Refusal(`ERR ${this.shown} cannot stand in one command with others`);
    if (!SERVED.has(command))
      throw new Refusal(`ERR ${this.shown} hold texts and numbers alone: ${command} is for others`);
    return { keys, reads: spec!.reads, asksTime: ASKS_TIME.test(command) };
  }

  /** Does what `run` does to the keys, all at once for everybody. It may be run several times. `NO_LIST`: what was watched has changed. */
  run(work: Work, login: Login, run: (view: View) => Answer): Promise<Reply> {
    const core = login.coreOf(this.#core);
    const attempt = () => this.#outage.ask(() => this.#attempt(core, work, async (view) => (await run(view)) ?? null));
    return work.reads ? attempt() : this.#turns.take(work.keys, attempt);
  }

  async revisionsOf(keys: readonly string[], login: Login): Promise<Map<string, number>> {
    const held = await this.#outage.ask(() => readKeys(login.coreOf(this.#core), keys, false));
    return new Map([...held].map(([key, { kv }]) => [key, kv?.modRevision ?? 0]));
  }

  async #attempt(core: Core, work: Work, run: (view: View) => Promise<Reply>): Promise<Reply> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const held = await readKeys(core, work.keys, work.asksTime);
      if (await isOutdated(core, held)) continue;
      for (const [key, revision] of work.watched ?? [])
        if ((held.get(key)!.kv?.modRevision ?? 0) !== revision) return NO_LIST;
      const view = new View(held, Math.floor(this.#env.clock.wall()));
      const result = await run(view);
      const { changes } = view;
      if (changes.length === 0 || (await writeKeys(core, held, changes))) return result;
    }
    throw new Refusal(
      `ERR others change this key all the time: nothing was done, ${RETRY_HINTS['temporarily-unavailable']}`,
    );
  }

  /** Asked of every argument of every command. */
  #mayBeAbout(arg: Uint8Array): boolean {
    return this.#beginnings.some((beginning) => beginsWith(arg, beginning));
  }

  get shown(): string {
    return `keys that begin with '${this.prefixes.join("' or '")}'`;
  }
}

function beginsWith(bytes: Uint8Array, beginning: Uint8Array): boolean {
  for (let at = 0; at < beginning.length; at++) if (bytes[at] !== beginning[at]) return false;
  return true;
}

/**
 * Linearizable keys. Keys with a configured prefix are stored in the consensus core, and changed by optimistic
 * transactions.
 */

import type { Core } from '@quorate/cluster/core';
import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Env } from '@quorate/env';
import { bytesFromBinary } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import { toBinary } from '../data/keyspace.ts';
import { ScriptCache } from '../lua/script-cache.ts';
import { ErrorReply, NULL_ARRAY, type Reply } from '../resp/reply.ts';
import { isOutdated, readKeys, writeKeys } from './core-keys.ts';
import { KeyedMutex } from './keyed-mutex.ts';
import { OutageBreaker } from './outage-breaker.ts';
import { TransactionView } from './transaction-view.ts';

/** Limits the retries of a transaction that keeps conflicting with other nodes. */
const ATTEMPTS_MAX = 100;

/** The core stores only strings. */
const SUPPORTED_COMMANDS: ReadonlySet<string> = new Set([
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
/** Commands that return, copy or compare a key's remaining TTL, which costs an extra request. */
const NEEDS_TTL = /TTL$|EXPIRE|^(RENAME|COPY|EVAL)/;

export interface CoreAccess {
  readonly keys: readonly string[];
  readonly reads: boolean;
  readonly needsTtl: boolean;
  /** Watched keys, each with the modification revision that it must still have. */
  readonly watched?: ReadonlyMap<string, number>;
}

type Result = Reply | undefined | Promise<Reply | undefined>;

export class ConsistentKeys {
  readonly prefixes: readonly string[];
  readonly #core: Core;
  readonly #env: Pick<Env, 'clock'>;
  readonly scripts: ScriptCache = new ScriptCache();
  readonly #mutex = new KeyedMutex();
  readonly #breaker: OutageBreaker;
  readonly #prefixBytes: readonly Uint8Array[];

  constructor(env: Pick<Env, 'clock'>, core: Core, prefixes: readonly string[]) {
    this.#env = env;
    this.#core = core;
    this.#breaker = new OutageBreaker(env.clock);
    this.prefixes = prefixes;
    this.#prefixBytes = prefixes.map((prefix) => bytesFromBinary(prefix));
  }

  holds(key: string): boolean {
    return this.prefixes.some((prefix) => key.startsWith(prefix));
  }

  /** Returns how a command accesses consistent keys, or undefined if it accesses none. */
  accessOf(command: string, args: readonly Uint8Array[]): CoreAccess | undefined {
    if (!args.some((arg) => this.#hasPrefix(arg))) return undefined;
    // `WATCH` reads the revisions itself.
    const spec = command === 'WATCH' ? undefined : keySpecOf(command);
    const keys = spec === undefined ? [] : [...new Set(extractKeys(spec, args).map(toBinary))];
    const own = keys.filter((key) => this.holds(key));
    if (own.length === 0) return undefined;
    if (own.length < keys.length)
      throw new ErrorReply(`ERR ${this.description} cannot be mixed with other keys in one command`);
    if (!SUPPORTED_COMMANDS.has(command))
      throw new ErrorReply(`ERR ${this.description} hold only strings and numbers, and do not support ${command}`);
    return { keys, reads: spec!.reads, needsTtl: NEEDS_TTL.test(command) };
  }

  /**
   * Applies the writes of `run` atomically. `run` is called again after a conflict. Returns `NULL_ARRAY` if a watched
   * key has changed.
   */
  run(access: CoreAccess, login: Login, run: (view: TransactionView) => Result): Promise<Reply> {
    const core = login.coreOf(this.#core);
    const attempt = () =>
      this.#breaker.call(() => this.#attempt(core, access, async (view) => (await run(view)) ?? null));
    return access.reads ? attempt() : this.#mutex.runExclusive(access.keys, attempt);
  }

  async revisionsOf(keys: readonly string[], login: Login): Promise<Map<string, number>> {
    const snapshots = await this.#breaker.call(() => readKeys(login.coreOf(this.#core), keys, false));
    return new Map([...snapshots].map(([key, { kv }]) => [key, kv?.modRevision ?? 0]));
  }

  async #attempt(core: Core, access: CoreAccess, run: (view: TransactionView) => Promise<Reply>): Promise<Reply> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const snapshots = await readKeys(core, access.keys, access.needsTtl);
      if (await isOutdated(core, snapshots)) continue;
      for (const [key, revision] of access.watched ?? [])
        if ((snapshots.get(key)!.kv?.modRevision ?? 0) !== revision) return NULL_ARRAY;
      const view = new TransactionView(snapshots, Math.floor(this.#env.clock.wall()));
      const result = await run(view);
      const { changes } = view;
      if (changes.length === 0 || (await writeKeys(core, snapshots, changes))) return result;
    }
    throw new ErrorReply(
      `ERR too many concurrent writes to this key: nothing was changed, ${RETRY_HINTS['temporarily-unavailable']}`,
    );
  }

  /** A cheap filter, because it runs for every argument of every command. */
  #hasPrefix(arg: Uint8Array): boolean {
    return this.#prefixBytes.some((prefix) => startsWith(arg, prefix));
  }

  get description(): string {
    return `keys that start with '${this.prefixes.join("' or '")}'`;
  }
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at++) if (bytes[at] !== prefix[at]) return false;
  return true;
}

/** The application's own client, whichever it is, as one function. Recognised by its shape: nothing of `ioredis` or `redis` is imported. */
import { createHash } from 'node:crypto';
import {
  asUnknown,
  EngineError,
  type EngineErrorReason,
  invalid,
  messageOf,
  shown,
} from '../../runtime/errors/engine-error.ts';
import { reasonInServerText } from '../support/server-refusals.ts';
import { Faults } from './faults.ts';

/** A `Redis` or `Cluster` of ioredis. */
export interface IoredisClient {
  call(command: string, ...args: (string | number)[]): Promise<unknown>;
}

/** A client from `createClient()` or `createCluster()` of the `redis` package. */
export interface NodeRedisClient {
  eval(script: string, options: { keys: string[]; arguments: string[] }): Promise<unknown>;
  evalSha(sha1: string, options: { keys: string[]; arguments: string[] }): Promise<unknown>;
}

/** Any supported Redis client. */
export type RedisClient = IoredisClient | NodeRedisClient;

export interface Script {
  readonly text: string;
  /** Undefined: it is always sent as text. */
  readonly sha1: string | undefined;
}

/** Everything is a script: one step on the server, and both kinds of client send it to the right node of a cluster. */
export type Run = (script: Script, keys: string[], args?: string[]) => Promise<unknown>;

export function scriptOf(text: string): Script {
  return { text, sha1: createHash('sha1').update(text).digest('hex') };
}

/** One that keeps its place among the calls of its connection: a script that the server asks for again is overtaken by those that it knows. */
export function orderedScriptOf(text: string): Script {
  return { text, sha1: undefined };
}

export function runOf(client: RedisClient): Run {
  const sender = senderOf(client);
  const faults = Faults.of(client);
  const noteDatabase = followingDatabase(client);
  const send: Send = (...command) => {
    noteDatabase();
    return faults.during(() => sender(...command));
  };
  const failure = (error: unknown, [key]: readonly string[], breaks: number): EngineError => {
    if (key !== undefined && /READONLY|non local key/.test(messageOf(error))) pointToMaster(client, key);
    const told = translated(error, isCluster(client));
    // The Sentinel client of `redis` does not tell of its connections.
    const mayBeRepeated = breaks !== faults.breaks || ('getSentinelNode' in client && told.retryable);
    // The client may have sent it again, and only that was refused.
    return mayBeRepeated ? asUnknown(told) : told;
  };
  return async (asked, keys, args = []) => {
    const script = inDatabaseOf(client, asked);
    const { breaks } = faults;
    try {
      if (script.sha1 !== undefined) return answerOf(await send('evalsha', script.sha1, keys, args));
    } catch (error) {
      if (codeOf(error) !== 'NOSCRIPT') throw failure(error, keys, breaks);
    }
    // The server has not seen it since its start, or since a failover.
    try {
      return answerOf(await send('eval', script.text, keys, args));
    } catch (error) {
      throw failure(error, keys, breaks);
    }
  };
}

/** By the number of a database. */
const selecting = new WeakMap<Script, Script[]>();

/** When the `SELECT` of a new connection fails, as at a server that is busy, ioredis goes on in database 0. One within a script counts for that script alone. */
function inDatabaseOf(client: object, script: Script): Script {
  const { condition, options } = client as { condition?: { select?: unknown }; options?: { db?: unknown } };
  const database = 'call' in client ? Number(condition?.select ?? options?.db) : 0;
  if (!(database > 0)) return script;
  if (!selecting.has(script)) selecting.set(script, []);
  const [known, make] = [selecting.get(script)!, script.sha1 === undefined ? orderedScriptOf : scriptOf];
  // Servers that have only one refuse it, to all instances alike.
  known[database] ??= make(`redis.pcall('select', '${database}') ${script.text}`);
  return known[database];
}

/** Gives what warns, once, when the client has selected another one since the last time. Only ioredis tells. */
function followingDatabase(client: object): () => void {
  let first: number | undefined;
  let hasWarned = false;
  return () => {
    const { status, condition } = client as { status?: string; condition?: { select?: number | string } };
    if (hasWarned || status !== 'ready') return;
    const present = Number(condition?.select) || 0;
    first ??= present;
    hasWarned = present !== first;
    if (!hasWarned) return;
    const what = `the Redis client switched from database ${first} to ${present}, which has separate locks and keys`;
    process.emitWarning(`${what}: pass a dedicated client to redis()`, { code: 'QUORATE_POOL' });
  };
}

/** No script gives that word: values are JSON, digits or base64. */
function answerOf(said: unknown): unknown {
  if (said !== 'QUEUED') return said;
  throw new EngineError(
    'unavailable',
    'Redis: the client is inside a MULTI of the application: pass a dedicated client to redis()',
  );
}

/**
 * A cluster of `redis` with `useReplicas` may take a replica for the master, on a connection that has said `READONLY`. Scripts are not sent on from there; a plain write
 * is, upon which the client asks who has which keys. This one changes nothing.
 */
function pointToMaster(client: RedisClient, key: string): void {
  const cluster = client as { masters?: unknown; renameNX?: (from: string, to: string) => Promise<unknown> };
  if (cluster.masters !== undefined) cluster.renameNX?.(key, key).catch(() => {});
}

const isCluster = (client: RedisClient): boolean =>
  (client as { isCluster?: unknown }).isCluster === true || 'masters' in client;

/** Several: a cluster of ioredis or of `redis`, a pool, or the Sentinel client of `redis`, which repeats a command behind later ones. */
export function connectionsOf(client: RedisClient): 'one' | 'several' {
  const isSeveral = isCluster(client) || ['totalClients', 'getSentinelNode'].some((sign) => sign in client);
  return isSeveral ? 'several' : 'one';
}

/** Commands keep their order that are sent while this gives the same. Undefined: none do. */
export type Stretch = () => string | undefined;

/** ioredis keeps what was not answered apart from what was not sent, and mixes the two up when the next connection breaks at once. */
export function stretchOf(client: RedisClient): Stretch {
  if (connectionsOf(client) === 'several') return () => undefined;
  const faults = Faults.of(client);
  const ioredis = client as { readonly status?: string; readonly stream?: { readonly writable?: boolean } };
  return () => `${faults.breaks} ${ioredis.status === 'ready' && ioredis.stream?.writable}`;
}

type Send = (command: 'eval' | 'evalsha', script: string, keys: string[], args: string[]) => Promise<unknown>;

function senderOf(client: RedisClient): Send {
  // Every function has a `call` too: classes, and the client of postgres.js.
  const shape = (typeof client === 'object' ? (client ?? {}) : {}) as Partial<IoredisClient & NodeRedisClient>;
  const { constructor, options } = shape as { constructor?: { name: string }; options?: { legacyMode?: unknown } };
  if (constructor?.name === 'RedisLegacyClient' || options?.legacyMode === true)
    throw invalid(
      'client is in legacy callback mode: pass the client that legacy() was called on, or one without legacyMode',
    );
  // Both have `eval`, with different arguments.
  if (typeof shape.call === 'function') {
    const ioredis = besideAutoPipelines(client as IoredisClient);
    return (command, script, keys, args) => ioredis.call(command, script, keys.length, ...keys, ...args);
  }
  // A cluster of `redis` 4 sends `eval` to any node.
  if ('getSlotMaster' in shape && !('withTypeMapping' in shape)) {
    const cluster = client as unknown as NodeRedisCluster;
    return (command, script, keys, args) =>
      cluster.sendCommand(keys[0], false, [command, script, String(keys.length), ...keys, ...args]);
  }
  if (typeof shape.eval === 'function' && typeof shape.evalSha === 'function')
    return (command, script, keys, args) =>
      (client as NodeRedisClient)[command === 'eval' ? 'eval' : 'evalSha'](script, { keys, arguments: args });
  const known = 'a Redis or Cluster of ioredis, or a client from createClient() or createCluster() of redis';
  throw invalid(`client must be ${known}, not ${shown(client)}`);
}

interface NodeRedisCluster {
  sendCommand(key: string | undefined, onlyReads: boolean, command: string[]): Promise<unknown>;
}

interface IoredisCluster extends IoredisClient {
  readonly isCluster: true;
  readonly options?: { readonly enableAutoPipelining?: boolean };
  pipeline(): { call(command: string, ...args: (string | number)[]): { exec(): Promise<[unknown, unknown][]> } };
}

/** Before 5.11 a cluster gathers commands by their first argument, which is the script, and refuses those that are for several nodes. A pipeline of one goes by its keys. */
function besideAutoPipelines(client: IoredisClient): IoredisClient {
  const cluster = client as IoredisCluster;
  if (cluster.isCluster !== true || cluster.options?.enableAutoPipelining !== true) return client;
  return {
    async call(command, ...args) {
      const one = cluster.pipeline().call(command, ...args);
      const [error, answer] = (await one.exec())[0]!;
      if (error === null) return answer;
      throw error;
    },
  };
}

/** What a server says begins with a code, also when a command within a script said it. Anything else is an error of the client. */
export function codeOf(error: unknown): string | undefined {
  const { message } = (error ?? {}) as { message?: unknown };
  // Before version 7: "ERR Error running script (…): @user_script:1: -OOM command not allowed".
  return /^(?:ERR .*: -)?([A-Z]+)(?: |$)/.exec(String(message))?.[1];
}

/** Of an error that `translated` has made. */
export const saysFull = (error: unknown): boolean => error instanceof EngineError && codeOf(error.cause) === 'OOM';

/** Starting, busy with a script, full, without its disk, or in the middle of a failover. */
const PASSING = new Set('LOADING BUSY OOM MISCONF MASTERDOWN CLUSTERDOWN TRYAGAIN NOREPLICAS'.split(' '));

/** A script has begun, and then its slot has moved or lost its node, or the cluster is down and lets it read only. These have no code of their own. */
const CLUSTER_CHANGED = /non local key|cluster is down|slot not served|rehashing of the slot/;

/** twemproxy passes on what its system says of the way to the server. */
const LOST_BY_PROXY =
  /^ERR (?:(?:Connection|Operation) (?:refused|reset|timed out)|Broken pipe|Host is down|No route|Network is unreachable)/;

const READ_ONLY =
  "if the master has moved, the client must reconnect: with ioredis, set { reconnectOnError: (error) => error.message.includes('READONLY') }; with redis, call destroy() and connect()";

/** `followsSlots`: the client is one for clusters. It passes a redirection on after too many, or from a pipeline when it has not met that node yet. */
export function translated(error: unknown, followsSlots: boolean = false): EngineError {
  if (error instanceof EngineError) return error;
  const { name, constructor } = (error ?? {}) as Partial<Error>;
  const message = messageOf(error);
  const details = { cause: error };
  if (name === 'ClientClosedError' || constructor?.name === 'ClientClosedError')
    return new EngineError('refused', `Redis: ${message}: call connect() on it first`, {
      ...details,
      reason: 'possibly-transient',
    });
  // The `commandsQueueMaxLength` of a `redis` client.
  if (message === 'The queue is full')
    return new EngineError('unavailable', `Redis: ${message}`, { ...details, reason: 'overloaded' });
  const code = codeOf(error);
  if (code === undefined) return new EngineError('unavailable', `Redis: ${message}`, details);
  if (code === 'READONLY')
    return new EngineError('unavailable', `Redis: ${message}: ${READ_ONLY}`, { ...details, outcome: 'not-applied' });
  const isMoving = code === 'ASK' || (code === 'MOVED' && followsSlots);
  if (PASSING.has(code) || isMoving || message.startsWith('ERR max number of clients'))
    return new EngineError('unavailable', `Redis: ${message}`, { ...details, outcome: 'not-applied' });
  if (CLUSTER_CHANGED.test(message) || LOST_BY_PROXY.test(message))
    return new EngineError('unavailable', `Redis: ${message}`, details);
  if (/unknown command .eval/i.test(message))
    return new EngineError(
      'refused',
      'Redis: this server does not run scripts: if it is a Sentinel, use the address of its master',
      { ...details, reason: 'scripts-unsupported' },
    );
  // Redis 7.0 does not say which.
  if (message.includes("can't run this command"))
    return new EngineError('refused', `Redis: ${message}: grant the user +@read +@write +@pubsub +time`, {
      ...details,
      reason: 'permission-denied',
    });
  // Clients of a cluster follow it by themselves.
  const advice = code === 'MOVED' ? ': this server is part of a Redis Cluster, so use a cluster client' : '';
  return new EngineError('refused', `Redis: ${message}${advice}`, { ...details, reason: reasonOfRefusal(message) });
}

/** Classifies the text of an error reply. */
function reasonOfRefusal(reply: string): EngineErrorReason | undefined {
  if (/^(?:WRONGPASS|NOAUTH) /.test(reply)) return 'login-rejected';
  if (/NOPERM|ACL failure|script can't (?:run|access)/i.test(reply)) return 'permission-denied';
  // Proxies report a restart or a failover with a plain ERR.
  const isUnspecific = /^ERR (?!.*(?:script|unknown command|ACL|permission|size|length))/is.test(reply);
  return reasonInServerText(reply) ?? (isUnspecific ? 'possibly-transient' : undefined);
}

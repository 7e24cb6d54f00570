/**
 * Adapts the application's Redis client to one function. Clients are recognised by their shape, so neither `ioredis`
 * nor `redis` is imported.
 */

import { promiseOf } from '../../runtime/async/promise-of.ts';
import {
  asUnknown,
  EngineError,
  type EngineErrorReason,
  invalid,
  messageOf,
  shown,
} from '../../runtime/errors/engine-error.ts';
import { tooOld } from '../support/drivers/driver-versions.ts';
import { reasonInServerText } from '../support/drivers/server-refusals.ts';
import { ConnectionFaults } from './connection-faults.ts';
import { type Database, NO_DATABASE, selecting } from './database.ts';
import { orderedScriptOf, type Script, scriptOf } from './script.ts';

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

/**
 * Runs a script. Every operation is one, so that it is atomic and both clients route it to the right node of a cluster.
 */
export type Run = (script: Script, keys: string[], args?: string[], recover?: Recover) => Promise<unknown>;

/** Replaces a failure. It is like a `catch` on the result, but costs no promise. */
export type Recover = (error: EngineError) => Promise<unknown>;

/** Returns the function that runs the scripts for the lease or record with this name. */
export type RunFor = (name: string) => Run;

export function runOf(client: RedisClient, database: Database): Run {
  const sender = senderOf(client);
  const faults = ConnectionFaults.of(client);
  const send: Send = (command, script, keys, args) =>
    promiseOf(() => {
      database.expectUnchanged();
      return faults.during(() => sender(command, script, keys, args));
    });
  const failure = (error: unknown, [key]: readonly string[], breaks: number): EngineError => {
    if (key !== undefined && /READONLY|non local key/.test(messageOf(error))) pointToMaster(client, key);
    const told = translated(error, isCluster(client));
    // The Sentinel client of `redis` does not report reconnections.
    const mayBeRepeated = breaks !== faults.breaks || ('getSentinelNode' in client && told.retryable);
    // The client may have resent the command, and only the second copy was refused.
    return mayBeRepeated ? asUnknown(told) : told;
  };
  return (asked, keys, args = [], recover) => {
    const { text, sha1 } = inDatabase(database.pinned, asked);
    const { breaks } = faults;
    const fail = (error: unknown): Promise<unknown> => {
      const told = failure(error, keys, breaks);
      return recover?.(told) ?? Promise.reject(told);
    };
    if (sha1 === undefined) return send('eval', text, keys, args).then(checkedReply, fail);
    return send('evalsha', sha1, keys, args).then(checkedReply, (error: unknown) =>
      // The server has not seen this script since its start or a failover.
      codeOf(error) === 'NOSCRIPT' ? send('eval', text, keys, args).then(checkedReply, fail) : fail(error),
    );
  };
}

function inDatabase(database: number | undefined, script: Script): Script {
  if (database === undefined) return script;
  const make = script.sha1 === undefined ? orderedScriptOf : scriptOf;
  script.selecting[database] ??= make(selecting(database), script.text);
  return script.selecting[database];
}

/** Detects a reply from within MULTI. No script returns this word, since values are JSON, digits or base64. */
function checkedReply(said: unknown): unknown {
  if (said !== 'QUEUED') return said;
  throw new EngineError(
    'unavailable',
    'Redis: the client is inside a MULTI of the application: pass a dedicated client to redis()',
  );
}

/**
 * Makes a cluster client of `redis` refresh its slot map. With `useReplicas`, it may mistake a replica for the master
 * on a `READONLY` connection. Scripts are not redirected from there, but a plain write is. This one changes nothing.
 */
function pointToMaster(client: RedisClient, key: string): void {
  const cluster = client as { masters?: unknown; renameNX?: (from: string, to: string) => Promise<unknown> };
  if (cluster.masters !== undefined) cluster.renameNX?.(key, key).catch(() => {});
}

export const isCluster = (client: RedisClient): boolean =>
  (client as { isCluster?: unknown }).isCluster === true || 'masters' in client;

/**
 * Several connections: a cluster client, a pool, or the Sentinel client of `redis`, which may resend a command after
 * later ones.
 */
export function connectionsOf(client: RedisClient): 'one' | 'several' {
  const isSeveral = isCluster(client) || ['totalClients', 'getSentinelNode'].some((sign) => sign in client);
  return isSeveral ? 'several' : 'one';
}

/**
 * Commands keep their order if they are sent while this returns the same value. Undefined means that no order is
 * guaranteed.
 */
export type ConnectionEpoch = () => string | undefined;

/**
 * ioredis queues unanswered and unsent commands separately, and reorders them if the next connection breaks
 * immediately.
 */
export function epochOf(client: RedisClient): ConnectionEpoch {
  if (connectionsOf(client) === 'several') return () => undefined;
  const faults = ConnectionFaults.of(client);
  const ioredis = client as { readonly status?: string; readonly stream?: { readonly writable?: boolean } };
  return () => `${faults.breaks} ${ioredis.status === 'ready' && ioredis.stream?.writable}`;
}

type Send = (command: 'eval' | 'evalsha', script: string, keys: string[], args: string[]) => Promise<unknown>;

/** Throws if `client` comes from an old version of either library, or uses callbacks. */
export function refuseOutdated(client: object): void {
  if (client.constructor?.name === 'RedisLegacyClient')
    throw invalid('client is in legacy callback mode: pass the client that legacy() was called on');
  // Neither library tells its version, so these look for a method that a later one has added.
  const { isCluster, options } = client as { isCluster?: boolean; options?: { enableAutoPipelining?: boolean } };
  // Version 5 groups the commands of such a cluster by their first argument, which for a script is not its key.
  if (isCluster === true && options?.enableAutoPipelining === true && !('xackdel' in client))
    throw tooOld('ioredis with enableAutoPipelining on a cluster');
  if (('commandOptions' in client || 'getSlotMaster' in client) && !('withTypeMapping' in client))
    throw tooOld('redis');
}

/** Throws unless `client` is supported. */
export function checkClient(client: RedisClient): void {
  // Functions also have a `call` method, including classes and the client of postgres.js.
  const shape = (typeof client === 'object' ? (client ?? {}) : {}) as Partial<IoredisClient & NodeRedisClient>;
  refuseOutdated(shape);
  if (typeof shape.call === 'function' || (typeof shape.eval === 'function' && typeof shape.evalSha === 'function'))
    return;
  const known = 'a Redis or Cluster of ioredis, or a client from createClient() or createCluster() of redis';
  throw invalid(`client must be ${known}, not ${shown(client)}`);
}

function senderOf(client: RedisClient): Send {
  // Both clients have `eval`, with different arguments, so test for `call` first.
  if ('call' in client)
    return (command, script, keys, args) => client.call(command, script, keys.length, ...keys, ...args);
  return (command, script, keys, args) =>
    client[command === 'eval' ? 'eval' : 'evalSha'](script, { keys, arguments: args });
}

/**
 * Returns the code at the start of a server's error reply, also from a command within a script. Errors of the client
 * have none.
 */
export function codeOf(error: unknown): string | undefined {
  const { message } = (error ?? {}) as { message?: unknown };
  // Before Redis 7: "ERR Error running script (…): @user_script:1: -OOM command not allowed".
  return /^(?:ERR .*: -)?([A-Z]+)(?: |$)/.exec(String(message))?.[1];
}

/** Whether a translated error says that the server is out of memory. */
export const isOutOfMemory = (error: unknown): boolean => error instanceof EngineError && codeOf(error.cause) === 'OOM';

/** Transient codes: the server is starting, busy with a script, unable to write its disk, or failing over. */
const TRANSIENT_CODES = new Set('LOADING BUSY MISCONF MASTERDOWN CLUSTERDOWN TRYAGAIN NOREPLICAS'.split(' '));

/**
 * Errors without a code of their own: the slot moved or lost its node during a script, or the cluster is down and
 * read-only.
 */
const CLUSTER_CHANGED = /non local key|cluster is down|slot not served|rehashing of the slot/;

/** twemproxy passes on the operating system's error for its connection to the server. */
const LOST_BY_PROXY =
  /^ERR (?:(?:Connection|Operation) (?:refused|reset|timed out)|Broken pipe|Host is down|No route|Network is unreachable)/;

/** Commands that the client itself refuses to send: their keys are in several slots, or it is a subscriber. */
const REFUSED_BY_CLIENT = /^All (?:the )?keys in |subscriber mode|in PubSub mode/;

const READ_ONLY =
  "if the master has moved, the client must reconnect: with ioredis, set { reconnectOnError: (error) => error.message.includes('READONLY') }; with redis, call destroy() and connect()";

/**
 * Translates an error of the client.
 *
 * @param followsSlots True for a cluster client. It reports a redirection only after too many, or from a pipeline to an
 * unknown node.
 */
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
  if (REFUSED_BY_CLIENT.test(message)) return new EngineError('refused', `the Redis client: ${message}`, details);
  const code = codeOf(error);
  if (code === NO_DATABASE)
    return new EngineError(
      'refused',
      `Redis: ${message.slice(code.length + 1)}: use a database that the server has, and grant the user +select`,
      details,
    );
  if (code === undefined) return new EngineError('unavailable', `Redis: ${message}`, details);
  if (code === 'READONLY')
    return new EngineError('unavailable', `Redis: ${message}: ${READ_ONLY}`, { ...details, outcome: 'not-applied' });
  if (code === 'OOM')
    return new EngineError('unavailable', `Redis is full: delete data or raise its maxmemory (${message})`, {
      ...details,
      reason: 'no-space',
      outcome: 'not-applied',
    });
  const isMoving = code === 'ASK' || (code === 'MOVED' && followsSlots);
  if (TRANSIENT_CODES.has(code) || isMoving || message.startsWith('ERR max number of clients'))
    return new EngineError('unavailable', `Redis: ${message}`, { ...details, outcome: 'not-applied' });
  if (CLUSTER_CHANGED.test(message) || LOST_BY_PROXY.test(message))
    return new EngineError('unavailable', `Redis: ${message}`, details);
  if (/unknown command .eval/i.test(message))
    return new EngineError(
      'refused',
      'Redis: this server does not run scripts: if it is a Sentinel, use the address of its master',
      { ...details, reason: 'scripts-unsupported' },
    );
  if (message.startsWith('ERR scripts need coordination'))
    return new EngineError(
      'refused',
      'Redis: this is the Redis gateway of a Quorate cluster, which cannot run the scripts of redis(): use quorate(await connect()) or node.shared()',
      { ...details, reason: 'scripts-unsupported' },
    );
  // Redis 7.0 does not name the command.
  if (message.includes("can't run this command"))
    return new EngineError('refused', `Redis: ${message}: grant the user +@read +@write +@pubsub +time`, {
      ...details,
      reason: 'permission-denied',
    });
  // A cluster client would have followed the redirection.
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

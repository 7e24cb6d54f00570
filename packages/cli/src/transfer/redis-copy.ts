/** Copies keys, with their remaining time to live, from a Redis server to another one or to a node's Redis port. */

import { setMaxListeners } from 'node:events';
import { retryReason } from '@quorate/cluster/core';
import { reasonOf } from '@quorate/patterns/base';
import { CONSISTENT_PREFIXES } from 'quorate/internal/config/setting-table';
import { type Argument, hasCode, type RedisConnection, type RedisReply } from './redis-connection.ts';
import { withRetries } from './retry.ts';

const KEYS_AT_ONCE = 100;
const TYPE_CHANGES_MAX = 10;
/** Maximum number of elements per command. */
const ELEMENTS_AT_ONCE = 1000;
/**
 * Maximum size of a command or transaction, counting `ARGUMENT_BYTES` of overhead per argument. A node accepts 64 MB.
 */
const PART_BYTES = 32 * 1024 * 1024;
/** Maximum number of elements per transaction, because a transaction blocks the node. */
const TRANSACTION_ELEMENTS = 2000;
const ARGUMENT_BYTES = 100;
/**
 * Limits for ordinary keys. An element must fit in one command with its key. The TTL (about 140,000 years) keeps the
 * expiry time below 2^53.
 */
const ORDINARY = { bytesMax: 64 * 1024 * 1024 - 1024, leftMsMax: 2 ** 52 };
/**
 * Limits for consistent keys, which are stored in the Raft cluster: 7 MiB per write, and a lease of about 285 years.
 */
const CONSISTENT = { bytesMax: 7 * 1024 * 1024 - 1024, leftMsMax: 9e12 };

interface Reading {
  readonly read: (key: Buffer) => readonly Argument[];
  /** The command that writes the elements. */
  readonly write: string;
}

const TYPES: Readonly<Record<string, Reading>> = {
  string: { read: (key) => ['GET', key], write: 'SET' },
  hash: { read: (key) => ['HGETALL', key], write: 'HSET' },
  set: { read: (key) => ['SMEMBERS', key], write: 'SADD' },
  zset: { read: (key) => ['ZRANGE', key, 0, -1, 'WITHSCORES'], write: 'ZADD' },
  list: { read: (key) => ['LRANGE', key, 0, -1], write: 'RPUSH' },
};

export interface RedisCopyOptions {
  readonly source: RedisConnection;
  /** Undefined in a dry run, which only counts. */
  readonly target: RedisConnection | undefined;
  /** Copy only keys with this prefix. */
  readonly prefix: string;
  readonly signal: AbortSignal;
  readonly progress: (counts: RedisCopied, total: number) => void;
}

export interface RedisCopied {
  keys: number;
  bytes: number;
  /** Number of keys skipped as unsupported, by type. */
  readonly left: Map<string, number>;
  /** Keys skipped because a string or element is too large. */
  readonly tooLarge: string[];
  /** Number of keys in each of the source's other databases. */
  readonly databases: ReadonlyMap<string, number>;
  /** The source is a Redis Cluster node, so it has only some of the keys. */
  readonly isOfCluster: boolean;
  /** The source is a replica that is disconnected from its master or has not finished syncing. */
  readonly isBehind: boolean;
}

/** Copies the keys, replacing any that exist in the target. Writes to the source during the copy may be missed. */
export async function copyRedis({ source, target, prefix, signal, progress }: RedisCopyOptions): Promise<RedisCopied> {
  const copied: RedisCopied = { keys: 0, bytes: 0, left: new Map(), tooLarge: [], ...(await unseenOf(source)) };
  const total = Number(await source.ask('DBSIZE'));
  const pattern = prefix.replace(/[*?[\]\\]/g, '\\$&');
  const consistent = await consistentOf(target);
  // Every key in a batch may be waiting on this signal to retry.
  setMaxListeners(0, signal);
  let cursor = '0';
  do {
    const [next, keys] = (await source.ask('SCAN', cursor, 'MATCH', `${pattern}*`, 'COUNT', KEYS_AT_ONCE)) as [
      Buffer,
      Buffer[],
    ];
    await Promise.all(keys.map((key) => copyChanging(key, { source, target, signal, copied, consistent })));
    progress(copied, total);
    cursor = next.toString();
  } while (cursor !== '0');
  return copied;
}

interface Copying extends Pick<RedisCopyOptions, 'source' | 'target' | 'signal'> {
  readonly copied: RedisCopied;
  /** The target's consistent prefixes, under which only strings can be stored. */
  readonly consistent: readonly string[];
}

/** Reads the target's consistent prefixes. A dry run has no target, and assumes the default. */
async function consistentOf(target: RedisConnection | undefined): Promise<readonly string[]> {
  if (target === undefined) return CONSISTENT_PREFIXES;
  const found = await target.ask('CONFIG', 'GET', 'consistent-prefixes').catch(() => undefined);
  return Array.isArray(found) ? (String(found[1] ?? '').match(/\S+/g) ?? []) : [];
}

/**
 * Copies a key, retrying if its type changes between `TYPE` and the read. A key whose type keeps changing is skipped.
 */
async function copyChanging(key: Buffer, copying: Copying): Promise<void> {
  for (let attempt = 0; attempt < TYPE_CHANGES_MAX; attempt++) {
    try {
      return await copyKey(key, copying);
    } catch (error) {
      if (!hasCode(error, 'WRONGTYPE')) throw error;
    }
  }
}

async function copyKey(key: Buffer, { source, target, signal, copied, consistent }: Copying): Promise<void> {
  const [named, left] = await Promise.all([source.ask('TYPE', key), source.ask('PTTL', key)]);
  const [type, endsAt] = [String(named), performance.now() + Number(left)];
  // The key expired or was deleted after it was listed, or expires within this millisecond.
  if (type === 'none' || left === -2 || left === 0) return;
  const reading = TYPES[type];
  const prefix = consistent.find((each) => String(key).startsWith(each));
  const leave = (kind: string): void => void copied.left.set(kind, (copied.left.get(kind) ?? 0) + 1);
  if (prefix !== undefined && type !== 'string') return leave(`${type} under "${prefix}"`);
  if (reading === undefined) return leave(type);
  const found = await source.ask(...reading.read(key));
  const elements = (Array.isArray(found) ? found : found === null ? [] : [found]) as Buffer[];
  if (elements.length === 0) return;
  if (type === 'hash' && (await hasExpiringField(source, key, elements))) return leave('hash with fields that expire');
  const { bytesMax, leftMsMax } = prefix === undefined ? ORDINARY : CONSISTENT;
  // A write to a consistent key contains the key twice, in the comparison and in the put.
  const keyBytes = key.length * (prefix === undefined ? 1 : 2);
  if (elements.some(({ length }) => keyBytes + length > bytesMax)) return void copied.tooLarge.push(String(key));
  copied.keys += 1;
  copied.bytes += bytesOf(elements) + key.length;
  if (target === undefined) return;
  const commands = partsOf(type, elements).map((part) => [reading.write, key, ...part]);
  const expiry = (): Argument[][] =>
    left === -1 ? [] : [['PEXPIRE', key, Math.min(Math.ceil(endsAt - performance.now()), leftMsMax)]];
  // A key that is too large for one transaction is written in parts, so readers briefly see it incomplete.
  const bytes = bytesOf(elements) + (elements.length + commands.length * 2) * ARGUMENT_BYTES;
  const fits = bytes <= PART_BYTES && elements.length <= TRANSACTION_ELEMENTS;
  const replace = (): Promise<void> => (fits ? writeAtOnce : writeInParts)(target, [['DEL', key], ...commands], expiry);
  await withRetries(signal, replace, isTransient).catch((error: unknown) => {
    throw new Error(`key "${key}" cannot be written: ${reasonOf(error)}`);
  });
}

/**
 * Whether any field of a hash has a TTL (Redis 7.4, Valkey 9), which would be lost in the target. An older server does
 * not know `HPTTL`, which means no. A permission error is rethrown.
 */
async function hasExpiringField(source: RedisConnection, key: Buffer, elements: readonly Buffer[]): Promise<boolean> {
  for (const part of partsOf('hash', elements)) {
    const fields = part.filter((_, at) => at % 2 === 0);
    const left = await source.ask('HPTTL', key, 'FIELDS', fields.length, ...fields).catch((error: unknown) => {
      if (hasCode(error, 'NOPERM')) throw error;
    });
    if (!Array.isArray(left)) return false;
    if (left.some((ms) => Number(ms) >= 0)) return true;
  }
  return false;
}

/** Whether a write may succeed on retry: a replica was slow, the node is starting, or the leader changed. */
const isTransient = (error: unknown): boolean =>
  hasCode(error, 'LOADING') || retryReason(reasonOf(error)) !== undefined;

type Commands = readonly (readonly Argument[])[];

async function writeInParts(target: RedisConnection, commands: Commands, expiry: () => Commands): Promise<void> {
  // Set the expiry with every part, so that a key left incomplete by an interruption still expires.
  for (const command of commands) await Promise.all([command, ...expiry()].map((each) => target.ask(...each)));
}

async function writeAtOnce(target: RedisConnection, commands: Commands, expiry: () => Commands): Promise<void> {
  const answers = await Promise.all(
    [['MULTI'], ...commands, ...expiry(), ['EXEC']].map((command) => target.ask(...command)),
  );
  const refused = (answers.at(-1) as readonly RedisReply[]).find((answer) => answer instanceof Error);
  if (refused !== undefined) throw refused;
}

/** Splits elements into one group per command, keeping each field with its value and each member with its score. */
function partsOf(type: string, elements: readonly Buffer[]): Buffer[][] {
  const width = type === 'hash' || type === 'zset' ? 2 : 1;
  const parts: Buffer[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (let at = 0; at < elements.length; at += width) {
    const entry = ordered(type, elements.slice(at, at + width));
    if (bytes + bytesOf(entry) > PART_BYTES || parts.at(-1)!.length >= ELEMENTS_AT_ONCE) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(...entry);
    bytes += bytesOf(entry);
  }
  return parts;
}

const bytesOf = (elements: readonly Buffer[]): number => elements.reduce((sum, { length }) => sum + length, 0);

/**
 * Detects data that a scan of this connection cannot reach. This is best effort, because some servers forbid `INFO`.
 */
async function unseenOf(source: RedisConnection): Promise<Pick<RedisCopied, 'databases' | 'isOfCluster' | 'isBehind'>> {
  const info = String(await source.ask('INFO').catch(() => ''));
  const databases = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)].filter(([, number]) => number !== source.database);
  return {
    databases: new Map(databases.map(([, number, keys]) => [number!, Number(keys)])),
    isOfCluster: /^cluster_enabled:1/m.test(info),
    isBehind: /^master_link_status:down/m.test(info),
  };
}

/** Swaps each pair in a sorted set: `ZRANGE` returns the member first, but `ZADD` expects the score first. */
function ordered(type: string, elements: readonly Buffer[]): readonly Buffer[] {
  return type === 'zset' ? elements.map((_, at) => elements[at ^ 1]!) : elements;
}

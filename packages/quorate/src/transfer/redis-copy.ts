/** Copies the keys of a Redis to another, or to the Redis port of a node, with the time that they have left. */
import { setMaxListeners } from 'node:events';
import { reasonOf } from '@quorate/patterns/base';
import { CONSISTENT_PREFIXES } from '../config/settings.ts';
import { type Argument, hasCode, type RedisConnection } from './redis-connection.ts';
import type { RedisReply } from './redis-replies.ts';
import { patiently } from './retry.ts';

const KEYS_AT_ONCE = 100;
const TYPE_CHANGES_MAX = 10;
/** Elements of one command, so that none becomes too large. */
const ELEMENTS_AT_ONCE = 1000;
/** Of a command or a transaction, with so much for each argument: a node takes 64 MB. */
const PART_BYTES = 32 * 1024 * 1024;
/** Of a transaction, during which a node does nothing else. */
const TRANSACTION_ELEMENTS = 10_000;
const ARGUMENT_BYTES = 100;
/** No command could carry a larger element with its key, and a node counts up to 2⁵³: this is some 140,000 years. */
const ORDINARY = { bytesMax: 64 * 1024 * 1024 - 1024, leftMsMax: 2 ** 52 };
/** Of what the core keeps: one write has at most 7 MiB, and a lease some 285 years. */
const CONSISTENT = { bytesMax: 7 * 1024 * 1024 - 1024, leftMsMax: 9e12 };

interface Reading {
  readonly read: (key: Buffer) => readonly Argument[];
  /** What writes the elements. */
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
  /** Undefined: only count. */
  readonly target: RedisConnection | undefined;
  /** Only keys that begin with it. */
  readonly prefix: string;
  readonly signal: AbortSignal;
  readonly progress: (counts: RedisCopied, total: number) => void;
}

export interface RedisCopied {
  keys: number;
  bytes: number;
  /** Keys of types that there are not here, by type. */
  readonly left: Map<string, number>;
  /** Keys with a text or an element that is too large. */
  readonly tooLarge: string[];
  /** How many keys the other databases of the source have, by their numbers. */
  readonly databases: ReadonlyMap<string, number>;
  /** The source is one node of a cluster, and has only its own keys. */
  readonly isOfCluster: boolean;
  /** The source is a replica that does not hear its master, or has not got its data yet. */
  readonly isBehind: boolean;
}

/** What is written to the source meanwhile may be missing. A key that is there already is replaced. */
export async function copyRedis({ source, target, prefix, signal, progress }: RedisCopyOptions): Promise<RedisCopied> {
  const copied: RedisCopied = { keys: 0, bytes: 0, left: new Map(), tooLarge: [], ...(await unseenOf(source)) };
  const total = Number(await source.ask('DBSIZE'));
  const pattern = prefix.replace(/[*?[\]\\]/g, '\\$&');
  const consistent = await consistentOf(target);
  // All keys of one round may wait for a late node.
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
  /** Beginnings of keys that can only be texts there. */
  readonly consistent: readonly string[];
}

/** Who only counts asks no node, and takes it to be as most are. */
async function consistentOf(target: RedisConnection | undefined): Promise<readonly string[]> {
  if (target === undefined) return CONSISTENT_PREFIXES;
  const found = await target.ask('CONFIG', 'GET', 'consistent-prefixes').catch(() => undefined);
  return Array.isArray(found) ? (String(found[1] ?? '').match(/\S+/g) ?? []) : [];
}

/** Its type may change between the question for that and its reading. One that does so again and again is passed over. */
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
  // It has expired or was removed since it was listed, or expires in this millisecond.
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
  // The core is told a key twice: to compare it, and to set it.
  const keyBytes = key.length * (prefix === undefined ? 1 : 2);
  if (elements.some(({ length }) => keyBytes + length > bytesMax)) return void copied.tooLarge.push(String(key));
  copied.keys += 1;
  copied.bytes += bytesOf(elements) + key.length;
  if (target === undefined) return;
  const commands = partsOf(type, elements).map((part) => [reading.write, key, ...part]);
  const expiry = (): Argument[][] =>
    left === -1 ? [] : [['PEXPIRE', key, Math.min(Math.ceil(endsAt - performance.now()), leftMsMax)]];
  // What no transaction can hold is seen in parts for a moment.
  const bytes = bytesOf(elements) + (elements.length + commands.length * 2) * ARGUMENT_BYTES;
  const fits = bytes <= PART_BYTES && elements.length <= TRANSACTION_ELEMENTS;
  const replace = (): Promise<void> => (fits ? writeAtOnce : writeInParts)(target, [['DEL', key], ...commands], expiry);
  await patiently(signal, replace, isPassing).catch((error: unknown) => {
    throw new Error(`key "${key}" cannot be written: ${reasonOf(error)}`);
  });
}

/** Since Redis 7.4 and Valkey 9; those before do not know the question, which is not the same as to forbid it. Here such a field would stay for ever. */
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

/** Another node was late, this one has just started, or the core has another leader. */
const isPassing = (error: unknown): boolean =>
  hasCode(error, 'LOADING') || /processes have it|outcome unknown|try again|no leader/.test(reasonOf(error));

type Commands = readonly (readonly Argument[])[];

async function writeInParts(target: RedisConnection, commands: Commands, expiry: () => Commands): Promise<void> {
  // With each part: what an interruption leaves is not there for ever.
  for (const command of commands) await Promise.all([command, ...expiry()].map((each) => target.ask(...each)));
}

async function writeAtOnce(target: RedisConnection, commands: Commands, expiry: () => Commands): Promise<void> {
  const answers = await Promise.all(
    [['MULTI'], ...commands, ...expiry(), ['EXEC']].map((command) => target.ask(...command)),
  );
  const refused = (answers.at(-1) as readonly RedisReply[]).find((answer) => answer instanceof Error);
  if (refused !== undefined) throw refused;
}

/** Each for one command. A field stays with its value, and a member with its score. */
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

/** What a scan of this connection does not come to. A server need not tell: some forbid `INFO`. */
async function unseenOf(source: RedisConnection): Promise<Pick<RedisCopied, 'databases' | 'isOfCluster' | 'isBehind'>> {
  const info = String(await source.ask('INFO').catch(() => ''));
  const databases = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)].filter(([, number]) => number !== source.database);
  return {
    databases: new Map(databases.map(([, number, keys]) => [number!, Number(keys)])),
    isOfCluster: /^cluster_enabled:1/m.test(info),
    isBehind: /^master_link_status:down/m.test(info),
  };
}

/** `ZRANGE` tells the member first, and `ZADD` wants the score first. */
function ordered(type: string, elements: readonly Buffer[]): readonly Buffer[] {
  return type === 'zset' ? elements.map((_, at) => elements[at ^ 1]!) : elements;
}

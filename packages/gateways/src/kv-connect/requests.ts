/** Decodes and validates the bodies of requests. Every function throws `KvError`. Values stay opaque. */
import {
  checkCommitLimits,
  decodeKey,
  KV_ENCODINGS,
  KV_LIMITS,
  type KvCheck,
  KvError,
  type KvMutation,
  type KvScan,
  type KvWrite,
} from '@quorate/cluster/kv';
import type { MessageType } from '../etcd/protobuf/message.ts';
import { ProtobufError } from '../etcd/protobuf/reader.ts';
import { AtomicWrite, type Check, type Mutation, SnapshotRead, Watch } from './messages.ts';

/** Version 1 needs absolute URLs, which a server behind a proxy does not know. Version 3 adds watches. */
const VERSIONS: readonly number[] = [3, 2];
const VERSIONSTAMP_BYTES = 10;
/** Bounds the memory that decoding takes. A valid request has fewer. */
const EMBEDDED_MESSAGES_MAX = 10_000;
const MUTATION_KINDS: ReadonlyMap<number, KvMutation['kind']> = new Map([
  [1, 'set'],
  [2, 'delete'],
  [3, 'sum'],
  [4, 'max'],
  [5, 'min'],
  [9, 'set-versionstamped'],
] as const);

const invalid = (message: string): KvError => new KvError('invalid-argument', message);

function checkLimit(what: string, actual: number, limit: number): void {
  if (actual > limit) throw new KvError('too-large', `${what} is ${actual}, which exceeds the limit of ${limit}`);
}

function decode<T>(type: MessageType<T>, body: Uint8Array): T {
  try {
    return type.decode(body, EMBEDDED_MESSAGES_MAX);
  } catch (error) {
    throw error instanceof ProtobufError ? invalid(`the body is not a valid ${type.name}: ${error.message}`) : error;
  }
}

/** Returns the protocol version to use. */
export function decodeMetadataRequest(body: Uint8Array): number {
  let offered: unknown;
  try {
    offered = JSON.parse(Buffer.from(body).toString()).supportedVersions;
  } catch {
    throw invalid('the body must be JSON such as {"supportedVersions":[2,3]}');
  }
  const version = VERSIONS.find((each) => Array.isArray(offered) && offered.includes(each));
  if (version === undefined) throw invalid('supportedVersions must include 2 or 3');
  return version;
}

export function decodeSnapshotRead(body: Uint8Array): KvScan[] {
  const { ranges } = decode(SnapshotRead, body);
  checkLimit(
    'the number of entries to read',
    ranges.reduce((sum, { limit }) => sum + limit, 0),
    KV_LIMITS.readEntries,
  );
  return ranges.map(({ start, end, limit, reverse }) => {
    if (limit < 1) throw invalid(`the limit of a range must be at least 1, not ${limit}`);
    // Deno reads the bound after a key of the largest size, and appends another byte to read a single key.
    checkLimit("the size of a range's bound in bytes", Math.max(start.length, end.length), KV_LIMITS.keyBytes + 2);
    return { start, end, limit, reverse, keysOnly: false };
  });
}

export function decodeAtomicWrite(body: Uint8Array): KvWrite {
  const { checks, mutations, enqueues } = decode(AtomicWrite, body);
  if (enqueues.length > 0) throw new KvError('unsupported', 'queues are not supported');
  const write = { checks: checks.map(checkOf), mutations: mutations.map(mutationOf) };
  checkCommitLimits(write);
  // A key that is not a tuple would make every list over it fail.
  for (const { key } of write.mutations) decodeKey(key);
  return write;
}

export function decodeWatch(body: Uint8Array): Uint8Array[] {
  const keys = decode(Watch, body).keys.map(({ key }) => key);
  if (keys.length === 0) throw invalid('a watch needs at least one key');
  checkLimit('the number of keys to watch', keys.length, KV_LIMITS.watchedKeys);
  for (const key of keys) checkLimit('the size of the key in bytes', key.length, KV_LIMITS.keyBytes);
  return keys;
}

function checkOf({ key, versionstamp }: Check): KvCheck {
  if (versionstamp.length === 0) return { key, versionstamp: undefined };
  if (versionstamp.length !== VERSIONSTAMP_BYTES)
    throw invalid(`a versionstamp has 10 bytes, not ${versionstamp.length}`);
  return { key, versionstamp: versionstamp.toHex() };
}

function mutationOf({ key, value, mutationType, expireAtMs, sumMin, sumMax, sumClamp }: Mutation): KvMutation {
  const kind = MUTATION_KINDS.get(mutationType);
  if (kind === undefined) throw invalid(`the mutation type ${mutationType} is not supported`);
  if (key.length === 0 && kind !== 'set-versionstamped') throw invalid('a key must have at least one part');
  if (kind === 'delete') return { kind, key };
  if (value === undefined) throw invalid(`the mutation ${kind} needs a value`);
  const { encoding, data } = value;
  const isU64 = encoding === KV_ENCODINGS.u64 && data.length === 8;
  if (kind === 'set' || kind === 'set-versionstamped') {
    if (!isU64 && encoding !== KV_ENCODINGS.v8 && encoding !== KV_ENCODINGS.bytes)
      throw invalid(`a value of ${data.length} bytes cannot have the encoding ${encoding}`);
    return { kind, key, value, expireAtMs: expireAtMs > 0 ? Math.min(expireAtMs, Number.MAX_SAFE_INTEGER) : undefined };
  }
  if (!isU64) throw new KvError('type-mismatch', `the operand of ${kind} must be a KvU64`);
  if (sumClamp || sumMin.length + sumMax.length > 0) throw new KvError('unsupported', 'bounded sums are not supported');
  return { kind, key, operand: Buffer.from(data).readBigUInt64LE() };
}

/** Validates and applies a batch of commits, inside one PostgreSQL transaction. */
import {
  evaluateWrite,
  type KvCommitResult,
  KvError,
  type KvSpan,
  type KvStoredEntry,
  type KvWrite,
} from '@quorate/cluster/kv';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { snapshotExpired } from '../../support/kv-errors.ts';
import type { Query } from '../client.ts';
import { bytesOf, hexOf } from '../driver/rows.ts';
import { quoteLiteral, type Tables } from '../schema.ts';
import { modesOf, runScans, spanParameter } from './scans.ts';
import {
  beginBatchStatement,
  CONFIGURE_BATCH,
  conflictStatement,
  expiredStatement,
  writeStatement,
} from './statements.ts';
import { versionstampOf } from './tables.ts';

export interface CommitRequest {
  readonly write: KvWrite;
  /** For a transaction: its snapshot, and the spans that must not have changed since. */
  readonly read?: { readonly at: string; readonly spans: readonly KvSpan[] } | undefined;
}

/** By key, as a binary string: the new entry, or undefined for a deletion. */
type Changes = Map<string, KvStoredEntry | undefined>;

/**
 * Sends each statement as one message, because the idle timeout does not apply between the messages of a statement with
 * parameters. The parameters can be inlined safely, because keys and values are hexadecimal and contain no backslash.
 */
const inOneMessage =
  (query: Query): Query =>
  (text, parameters = []) =>
    query(text.replace(/\$(\d)::/g, (_, n: string) => `${quoteLiteral(String(parameters[Number(n) - 1]))}::`));

export async function applyBatch(
  within: Query,
  tables: Tables,
  requests: readonly CommitRequest[],
): Promise<(KvCommitResult | KvError)[]> {
  const query = inOneMessage(within);
  await query(CONFIGURE_BATCH);
  const [clock] = await query(beginBatchStatement(tables));
  const [version, horizon] = [clock!['version'] as string, BigInt(clock!['horizon'] as string)];
  const expired = clock!['due'] === true ? await query(expiredStatement(tables)) : [];
  const changes: Changes = new Map(expired.map(({ key }) => [binaryFromBytes(bytesOf(key)), undefined]));
  const conflicting = await findConflicts(query, tables, requests);
  const stored = await loadOperands(query, tables, requests);
  const current = (key: string): KvStoredEntry | undefined => (changes.has(key) ? changes : stored).get(key);

  const results = requests.map(({ write, read }, place): KvCommitResult | KvError => {
    if (read !== undefined && BigInt(read.at) < horizon) return snapshotExpired();
    if (conflicting.has(place) || read?.spans.some((span) => touches(changes, span))) return { kind: 'conflict' };
    const versionstamp = versionstampOf(version, place);
    try {
      const effect = evaluateWrite(write, versionstamp, current);
      if (effect.kind === 'check-failed') return effect;
      for (const [key, entry] of effect.changes) changes.set(key, entry);
      return { kind: 'committed', versionstamp };
    } catch (error) {
      if (error instanceof KvError) return error;
      throw error;
    }
  });
  if (changes.size > 0)
    await query(writeStatement(tables), [JSON.stringify(Array.from(changes, changeParameter)), version]);
  return results;
}

/** Returns the indexes of the requests whose reads were changed by earlier batches. */
async function findConflicts(query: Query, tables: Tables, requests: readonly CommitRequest[]): Promise<Set<number>> {
  const spans = requests.flatMap(
    ({ read }, i) => read?.spans.map((span) => ({ i, at: read.at, ...spanParameter(span, false) })) ?? [],
  );
  const rows =
    spans.length === 0 ? [] : await query(conflictStatement(tables, modesOf(spans)), [JSON.stringify(spans)]);
  return new Set(rows.map(({ i }) => Number(i)));
}

/** Reads the entries that checks and numeric mutations depend on. */
async function loadOperands(query: Query, tables: Tables, requests: readonly CommitRequest[]): Promise<Changes> {
  const needsValue = new Map<string, boolean>();
  for (const { write } of requests) for (const { key } of write.checks) needsValue.set(binaryFromBytes(key), false);
  for (const { write } of requests)
    for (const mutation of write.mutations)
      if ('operand' in mutation) needsValue.set(binaryFromBytes(mutation.key), true);
  if (needsValue.size === 0) return new Map();
  const scans = Array.from(needsValue, ([key, isNeeded]) => ({
    scan: {
      start: bytesFromBinary(key),
      end: bytesFromBinary(`${key}\0`),
      limit: 1,
      reverse: false,
      keysOnly: !isNeeded,
    },
    at: undefined,
  }));
  const { pages } = await runScans(query, tables, scans);
  return new Map(pages.flat().map((entry) => [binaryFromBytes(entry.key), entry]));
}

function touches(changes: Changes, span: KvSpan): boolean {
  const [start, end] = [binaryFromBytes(span.start), binaryFromBytes(span.end)];
  if (end === `${start}\0`) return changes.has(start);
  for (const key of changes.keys()) if (key >= start && key < end) return true;
  return false;
}

function changeParameter([key, entry]: [string, KvStoredEntry | undefined]): object {
  if (entry === undefined) return { key: hexOf(bytesFromBinary(key)) };
  const { encoding, data, versionstamp, expireAtMs } = entry;
  const place = Number.parseInt(versionstamp.slice(-4), 16);
  return { key: hexOf(entry.key), place, encoding, value: hexOf(data), expires: expireAtMs };
}

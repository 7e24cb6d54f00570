import type { KvScan, KvSpan, KvStoredEntry } from '@quorate/cluster/kv';
import type { Query, Row } from '../client.ts';
import { bytesOf, hexOf, isNull } from '../driver/rows.ts';
import type { Tables } from '../schema.ts';
import { type ScanMode, scanStatement } from './statements.ts';
import { versionstampOf } from './tables.ts';

/** The state of the store, as one statement saw it. */
export interface StoreState {
  readonly latest: string;
  readonly horizon: bigint;
  /** Whether keys should have expired by now. */
  readonly isOverdue: boolean;
  /** The server's time, in milliseconds since the Unix epoch. */
  readonly now: string;
}

/** The state that a read sees. */
export interface View {
  /** Undefined for the latest version. */
  readonly at: string | undefined;
  /** Hides the keys that had expired by this time, for a reader that cannot have them deleted. */
  readonly cutoff?: string | undefined;
}

export interface VersionedScan extends View {
  readonly scan: KvScan;
}

export const stateOf = (row: Row): StoreState => ({
  latest: row['latest'] as string,
  horizon: BigInt(row['horizon'] as string),
  isOverdue: row['overdue'] === true,
  now: row['now'] as string,
});

/** A span as the statements expect it. A single key gets its own mode, because equality uses the indexes better. */
export function spanParameter({ start, end }: KvSpan, reverse: boolean): { lo: string; hi?: string; mode: ScanMode } {
  const [lo, hi] = [hexOf(start), hexOf(end)];
  return hi === `${lo}00` ? { lo, mode: 'point' } : { lo, hi, mode: reverse ? 'reverse' : 'forward' };
}

export const modesOf = (spans: readonly { readonly mode: ScanMode }[]): ScanMode[] =>
  [...new Set(spans.map(({ mode }) => mode))].sort();

/** Runs at least one scan, all in one statement. */
export async function runScans(
  query: Query,
  tables: Tables,
  scans: readonly VersionedScan[],
): Promise<{ readonly state: StoreState; readonly pages: KvStoredEntry[][] }> {
  const spans = scans.map(({ scan, at, cutoff }, i) => ({
    i,
    at,
    cutoff,
    n: scan.limit,
    bare: scan.keysOnly,
    ...spanParameter(scan, scan.reverse),
  }));
  const rows = await query(scanStatement(tables, modesOf(spans)), [JSON.stringify(spans)]);
  const pages = scans.map((): KvStoredEntry[] => []);
  for (const row of rows) if (!isNull(row['i'])) pages[Number(row['i'])]!.push(entryOf(row));
  return { state: stateOf(rows[0]!), pages: pages.map((page, i) => (scans[i]!.scan.reverse ? page.reverse() : page)) };
}

const entryOf = (row: Row): KvStoredEntry => ({
  key: bytesOf(row['key']),
  encoding: Number(row['encoding']),
  data: bytesOf(row['value']),
  versionstamp: versionstampOf(row['version'] as string, Number(row['place'])),
  expireAtMs: isNull(row['expire_at_ms']) ? undefined : Number(row['expire_at_ms']),
});

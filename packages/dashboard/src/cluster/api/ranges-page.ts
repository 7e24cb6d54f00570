/** Builds the response of `/ranges`: the status of the transactional key-value store, with readable keys. */
import { decodeKey, KvError, type KvKeyPart } from '@quorate/cluster/kv';
import type { RangeAdministration, RangeStatus, RangesStatus } from '@quorate/cluster/ranges';

export interface RangeRow extends RangeStatus {
  /** `start` as a tuple. Absent for the first range. */
  readonly startKey: string | undefined;
  /** `end` as a tuple. Absent for the last range. */
  readonly endKey: string | undefined;
}

export interface RangesPage extends RangesStatus {
  readonly ranges: readonly RangeRow[];
}

/** Does not start a store that has never been used. Rejects with a `KvError`. */
export async function rangesPage(administration: Pick<RangeAdministration, 'status'>): Promise<RangesPage> {
  const status = await administration.status();
  const ranges = status.ranges.map((range) => ({
    ...range,
    startKey: formatBoundary(range.start),
    endKey: formatBoundary(range.end),
  }));
  return { ...status, ranges };
}

/** Formats an encoded key as a JavaScript array. A range can also begin at bytes that are not a tuple. */
function formatBoundary(hex: string | undefined): string | undefined {
  if (hex === undefined || hex === '') return undefined;
  try {
    return `[${decodeKey(Buffer.from(hex, 'hex')).map(formatPart).join(', ')}]`;
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    return `0x${hex}`;
  }
}

function formatPart(part: KvKeyPart): string {
  if (typeof part === 'string')
    return JSON.stringify(part).replace(/\p{C}/gu, (invisible) => `\\u{${invisible.codePointAt(0)!.toString(16)}}`);
  if (typeof part === 'bigint') return `${part}n`;
  if (part instanceof Uint8Array) return `Uint8Array.of(${part.join(', ')})`;
  return Object.is(part, -0) ? '-0' : String(part);
}

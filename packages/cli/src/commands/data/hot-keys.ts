/** The report of `store hot`: the most frequently used keys across all processes. */
import type { SeenHeat, SeenHotKey } from '@quorate/cluster/store';
import { columns } from '../support/columns.ts';

export interface HotKeyReport extends SeenHeat {
  /** Addresses of the processes that did not respond. */
  readonly missing: readonly string[];
}

/** Sums the access rates reported by each process, and returns the top `limit` keys that pass the `shown` filter. */
export function mergeHotKeys(
  heats: ReadonlyMap<string, SeenHeat | undefined>,
  limit: number,
  shown: (key: SeenHotKey) => boolean = () => true,
): HotKeyReport {
  const sums = new Map<string, SeenHotKey>();
  let perSecond = 0;
  const missing: string[] = [];
  for (const [address, heat] of heats) {
    perSecond += heat?.perSecond ?? 0;
    if (heat === undefined) missing.push(address);
    for (const each of heat?.keys ?? []) {
      const name = JSON.stringify([each.store, each.key]);
      const sum = sums.get(name);
      sums.set(name, sum === undefined ? each : added(sum, each));
    }
  }
  const keys = [...sums.values()]
    .filter(shown)
    .sort((a, b) => rateOf(b) - rateOf(a))
    .slice(0, limit);
  return { perSecond, keys, missing };
}

export function hotText({ perSecond, keys, missing }: HotKeyReport): string {
  const rows = keys.map((each) => {
    const { store, key, readsPerSecond: reads, writesPerSecond: writes, isHot } = each;
    const share = `${Math.round((100 * rateOf(each)) / perSecond)} %`;
    const note = isHot ? `hot: mostly ${reads >= writes ? 'read' : 'written'}` : '';
    return [store, key, rounded(reads), rounded(writes), share, note];
  });
  const table =
    rows.length === 0
      ? 'no keys were read or written in the last few seconds\n'
      : columns([['STORE', 'KEY', 'READS/S', 'WRITES/S', 'SHARE', 'NOTES'], ...rows]);
  return missing.length === 0 ? table : `${table}no response from ${missing.join(', ')}\n`;
}

const rateOf = ({ readsPerSecond, writesPerSecond }: SeenHotKey): number => readsPerSecond + writesPerSecond;
const rounded = (rate: number): string => (rate >= 10 ? String(Math.round(rate)) : rate.toFixed(1));

function added(a: SeenHotKey, b: SeenHotKey): SeenHotKey {
  return {
    ...a,
    readsPerSecond: a.readsPerSecond + b.readsPerSecond,
    writesPerSecond: a.writesPerSecond + b.writesPerSecond,
    isHot: a.isHot || b.isHot,
  };
}

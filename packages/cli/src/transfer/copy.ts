import type { DataItem, DataRange } from '@quorate/engines/etcd';
import { Batches, type BatchParts } from './batches.ts';
import type { LeaseCopies } from './lease-copies.ts';
import { scan } from './scan.ts';
import type { Side } from './side.ts';

export interface CopyCounts {
  /** Keys read from the source. */
  keys: number;
  bytes: number;
  /** Keys that were missing or different in the target. */
  written: number;
  /** Keys that existed only in the target. */
  deleted: number;
  /** IDs of the leases that the keys are attached to. */
  readonly leases: Set<bigint>;
}

export interface CopyParts extends BatchParts {
  readonly source: Side;
  readonly range: DataRange;
  /** Undefined in a dry run, which counts without writing. */
  readonly leases: LeaseCopies | undefined;
}

/**
 * Makes the target equal to the source at `revision`. With `isEmpty`, the target is known to have no keys and is not
 * scanned. Rejects with `ScanCompactedError` if the revision is compacted during the copy.
 */
export async function copyState(
  { source, target, range, leases, signal, onUnknown }: CopyParts,
  revision: bigint,
  isEmpty: boolean,
  counts: CopyCounts,
  progress: () => void,
): Promise<void> {
  const batches = new Batches({ target, signal, onUnknown });
  const others = isEmpty ? undefined : scan(target, range, 0n, signal);
  let other = await nextOf(others);
  const remove = async ({ key }: DataItem): Promise<void> => {
    counts.deleted += 1;
    if (leases !== undefined) await batches.add({ kind: 'delete', key });
  };
  for await (const item of scan(source, range, revision, signal)) {
    counts.keys += 1;
    counts.bytes += item.key.length + item.value.length;
    if (item.lease !== 0n) counts.leases.add(item.lease);
    progress();
    for (; other !== undefined && Buffer.compare(other.key, item.key) < 0; other = await nextOf(others)) {
      await remove(other);
    }
    const same = other !== undefined && Buffer.compare(other.key, item.key) === 0 ? other : undefined;
    if (same !== undefined) other = await nextOf(others);
    const lease = leases === undefined ? (same?.lease ?? 0n) : await leases.idOf(item.lease);
    if (lease === undefined) {
      // The lease has expired since that revision, so the key is gone too.
      if (same !== undefined) await remove(same);
    } else if (same === undefined || same.lease !== lease || Buffer.compare(same.value, item.value) !== 0) {
      counts.written += 1;
      if (leases !== undefined) await batches.add({ kind: 'put', key: item.key, value: item.value, lease });
    }
  }
  for (; other !== undefined; other = await nextOf(others)) await remove(other);
  await batches.finish();
}

async function nextOf(items: AsyncGenerator<DataItem> | undefined): Promise<DataItem | undefined> {
  const next = await items?.next();
  return next?.done === true ? undefined : next?.value;
}

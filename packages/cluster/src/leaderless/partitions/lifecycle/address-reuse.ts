/**
 * Nodes are identified by their addresses, so a process that starts at the address of a crashed node is treated as that
 * node. It must take over the node's partitions even if it opens no partitioned store, because no other node would.
 */
import type { DataHost } from '../../data-host.ts';
import { KEEPERS, PLACEMENTS } from '../../records/records.ts';
import { MetadataMap } from '../placement/metadata-map.ts';
import type { Owners } from '../placement/placement.ts';

/** Calls `listener` once, when `self` is first found to be a storage node or an owner. */
export function onAddressReuse(host: DataHost, self: string, listener: () => void): void {
  const [statuses, placements] = [new MetadataMap(host, KEEPERS), new MetadataMap(host, PLACEMENTS)];
  const isOwn = ({ owners, next }: Owners): boolean => owners.includes(self) || next.includes(self);
  let hasNotified = false;
  const notify = (): void => {
    hasNotified = true;
    listener();
  };
  statuses.onChange((name) => {
    if (!hasNotified && name === self && statuses.all(name).length > 0) notify();
  });
  placements.onChange((place) => {
    if (!hasNotified && (placements.all(place) as unknown as Owners[]).some(isOwn)) notify();
  });
}

/**
 * A process that has opened no partitioned store holds no partitions, but its application may open one later, for
 * example on the first request. It therefore becomes a storage node when a leaving one would have too few successors.
 */
import type { Members } from '../../../membership/index.ts';
import type { DataHost } from '../../data-host.ts';
import { KEEPERS, PLACEMENTS } from '../../records/records.ts';
import { MetadataMap } from '../placement/metadata-map.ts';
import { type Owners, placeOf } from '../placement/placement.ts';
import type { NodeStatus } from '../placement/ring.ts';

/** Calls `listener` once, when a live owner is leaving and fewer storage nodes than `replicas` remain. */
export function onSuccessorNeeded(host: DataHost, members: Members, listener: () => void): void {
  const statuses = new MetadataMap(host, KEEPERS);
  const placements = new MetadataMap(host, PLACEMENTS);
  let isDone = false;
  const check = (key: string): void => {
    const registered = statuses.names;
    // During the first synchronization, the placements can arrive before the registrations.
    if (isDone || host.replicator.heard.size === 0 || registered.length >= placeOf(key).replicas) return;
    const isLeaving = (owner: string): boolean => members.others.has(owner) && !registered.includes(owner);
    if (!placements.all(key).some((placed) => (placed as unknown as Owners).owners.some(isLeaving))) return;
    isDone = true;
    listener();
  };
  const checkAll = (): void => {
    if (!isDone) for (const key of placements.names) check(key);
  };
  host.replicator.onHeard(checkAll);
  placements.onChange(check);
  statuses.onChange((name) => {
    // Data on a disk is safer there than in the memory of this process.
    isDone ||= !host.shares.isKept && statuses.all(name).some((status) => (status as NodeStatus).run !== undefined);
    if (statuses.all(name).length === 0) checkAll();
  });
}

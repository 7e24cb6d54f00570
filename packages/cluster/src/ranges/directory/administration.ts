/** An operator's requests. Each is repeated until it is answered `ok`, which means that its effect is complete. */
import type { Directory, Group } from '../protocol/directory.ts';
import { type Administration, failed, OK, type Reply, retry } from '../protocol/messages.ts';
import { containsKey, hexOf, KEY_END } from '../protocol/spans.ts';
import type { RangeStatus, RangesStatus } from '../protocol/status.ts';
import { rangesOf } from '../routing/router.ts';
import { type ClusterView, isTransferring, revise } from './cluster-view.ts';
import { merge, split } from './partitioning.ts';
import { isCopying } from './placement.ts';

type Change = Exclude<Administration, { kind: 'status' }>;

const BUSY = retry('the range is being split or merged');

/** Returns the reply, or the directory to commit first. */
export function administer(directory: Directory, view: ClusterView, request: Change): Reply | Directory {
  if (request.kind === 'drain') return drain(directory, view, request);
  const { key } = request;
  if (key === '') return failed('invalid-argument', 'the empty key is not a boundary between ranges');
  const ranges = rangesOf(directory);
  const at = ranges.findIndex((each) => containsKey(each, key));
  const range = ranges[at]!;
  const isBusy = (group: Group): boolean => group.isFounding || isTransferring(directory, group);
  if (request.kind === 'merge') {
    if (range.start !== key) return OK;
    const left = ranges[at - 1]!;
    return isBusy(left) || isBusy(range) ? BUSY : merge(directory, view, left, range);
  }
  if (range.start === key) return range.isPinned ? OK : revise(directory, [{ ...range, isPinned: true }]);
  if (isBusy(range)) return BUSY;
  return split(directory, view, range, key, true) ?? retry('too few nodes are available for a new range');
}

function drain(
  directory: Directory,
  view: ClusterView,
  { node, isDraining, start }: Extract<Change, { kind: 'drain' }>,
): Reply | Directory {
  const others = directory.draining.filter((other) => other !== node);
  if (isDraining && !view.members.includes(node)) return failed('invalid-argument', `no member has the id ${node}`);
  if (isDraining && view.members.every((member) => member === node || others.includes(member))) {
    return failed('invalid-argument', 'no other member could take its replicas');
  }
  if (directory.draining.includes(node) !== isDraining) {
    return revise(directory, [], { draining: isDraining ? [...others, node] : others });
  }
  const left = directory.groups.filter(({ hosts }) => hosts.includes(node)).length;
  return !isDraining || start !== undefined || left === 0 ? OK : retry(`${left} of its replicas have yet to move`);
}

export function statusOf(
  directory: Directory,
  view: ClusterView,
  self: number,
  nameOf: (node: number) => string,
): RangesStatus {
  const ranges = rangesOf(directory).map((range): RangeStatus => {
    const report = view.reports.get(range.id);
    const { sizeBytes = 0, keys = 0, locks = 0, operationsPerSecond = 0 } = report ?? {};
    return {
      id: range.id,
      start: hexOf(range.start),
      end: range.end === KEY_END ? undefined : hexOf(range.end),
      leader: report && nameOf(report.leader),
      replicas: range.hosts.map(nameOf),
      lagging: range.hosts.filter((node) => report?.lagging.includes(node) ?? !view.live.includes(node)).map(nameOf),
      ...{ sizeBytes, keys, locks, operationsPerSecond },
      activity: activityOf(directory, view, range),
      isPinned: range.isPinned,
    };
  });
  const nodes = view.members.map((id) => ({
    id,
    name: nameOf(id),
    isLive: view.live.includes(id),
    isDraining: directory.draining.includes(id),
    replicas: directory.groups.filter(({ hosts }) => hosts.includes(id)).length,
    leaders: ranges.filter((range) => view.reports.get(range.id)?.leader === id).length,
  }));
  return { timestamps: directory.timestamps, directoryLeader: nameOf(self), ranges, nodes };
}

function activityOf({ transfers, groups }: Directory, view: ClusterView, range: Group): RangeStatus['activity'] {
  const transfer = transfers.find(({ from, to }) => from === range.id || to === range.id);
  if (transfer === undefined) return isCopying(range, view) ? 'moving' : 'idle';
  return groups.find(({ id }) => id === transfer.from)!.start === transfer.start ? 'merging' : 'splitting';
}

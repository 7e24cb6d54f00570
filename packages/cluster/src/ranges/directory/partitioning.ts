/** Decides on splits and merges, and moves their transfers through the phases. */
import { adviseRanges, KeyRanges, type RangeLoad } from '@quorate/patterns/partitioning';
import { DIRECTORY_GROUP, type Directory, FIRST_RANGE, type Group } from '../protocol/directory.ts';
import type { Founding } from '../protocol/messages.ts';
import { ALL_KEYS, cutSpan, isEmptySpan, joinSpans, KEY_END, NO_KEYS } from '../protocol/spans.ts';
import { rangesOf } from '../routing/router.ts';
import { type ClusterView, isTransferring, reportOf, revise, usableNodes } from './cluster-view.ts';
import { isGone, isSettled, leastLoaded } from './placement.ts';

const TRANSFERS_MAX = 4;
/** Splitting by load helps only while it gives more nodes a range to lead. */
const HOT_RANGES_PER_NODE = 2;

export function firstDirectory({ founders, timestamps }: Founding): Directory {
  const placed = { replicas: founders, hosts: founders, changedAt: 1, isFounding: true, isPinned: false };
  const groups = [
    { id: DIRECTORY_GROUP, ...NO_KEYS, ...placed },
    { id: FIRST_RANGE, ...ALL_KEYS, ...placed },
  ];
  return { version: 1, timestamps, nextGroup: FIRST_RANGE + 1, groups, transfers: [], draining: [] };
}

/** Begins a split: the keys from `key` on go to a new range. Undefined if too few nodes are available. */
export function split(
  directory: Directory,
  view: ClusterView,
  range: Group,
  key: string,
  isPinned: boolean,
): Directory | undefined {
  const replicas = leastLoaded(directory, view).slice(0, view.settings.replicas);
  if (replicas.length < Math.min(range.replicas.length, view.settings.replicas)) return undefined;
  const id = directory.nextGroup;
  const group = { id, ...NO_KEYS, replicas, hosts: replicas, changedAt: 0, isFounding: true, isPinned };
  const transfer = {
    id: directory.version + 1,
    from: range.id,
    to: id,
    start: key,
    end: range.end,
    phase: 'copying',
  } as const;
  return revise(directory, [group], { nextGroup: id + 1, transfers: [...directory.transfers, transfer] });
}

/** Begins a merge of two adjacent ranges, by moving the keys of the smaller one. */
export function merge(directory: Directory, view: ClusterView, left: Group, right: Group): Directory {
  const sizeOf = ({ id }: Group): number => view.reports.get(id)?.sizeBytes ?? 0;
  const [from, to] = sizeOf(left) < sizeOf(right) ? [left, right] : [right, left];
  const { start, end } = from;
  const transfer = { id: directory.version + 1, from: from.id, to: to.id, start, end, phase: 'copying' } as const;
  return revise(directory, [], { transfers: [...directory.transfers, transfer] });
}

/** Marks a new group as founded once its reachable replicas have caught up, so that it survives the loss of one. */
export function finishFounding(directory: Directory, view: ClusterView): Directory | undefined {
  const founded = directory.groups.find((group) => {
    const report = group.isFounding ? reportOf(view, group) : undefined;
    return report !== undefined && report.voters.length > 0 && !report.lagging.some((node) => view.live.includes(node));
  });
  if (founded === undefined) return undefined;
  // Nothing has been copied yet, so a split can still move to the key that its source wants by now.
  const transfers = directory.transfers.map((transfer) => {
    if (transfer.to !== founded.id || founded.isPinned) return transfer;
    const source = directory.groups.find(({ id }) => id === transfer.from)!;
    return { ...transfer, start: wantedSplitKey(view, source) ?? transfer.start };
  });
  return revise(directory, [{ ...founded, isFounding: false }], { transfers });
}

/** The key at which a range's leader asks to split because of its size, if it does. */
function wantedSplitKey(view: ClusterView, range: Group): string | undefined {
  const [start, key, ...others] = reportOf(view, range)?.sampleKeys ?? [];
  if (start !== range.start || key === undefined || others.length > 0) return undefined;
  return range.start < key && key < range.end ? key : undefined;
}

export function advanceTransfer(directory: Directory, view: ClusterView): Directory | undefined {
  const groupOf = (id: number): Group => directory.groups.find((group) => group.id === id)!;
  const without = (id: number): readonly Group[] => directory.groups.filter((group) => group.id !== id);
  for (const transfer of directory.transfers) {
    const [from, to] = [groupOf(transfer.from), groupOf(transfer.to)];
    const transfers = directory.transfers.filter((other) => other !== transfer);
    // Nothing has been copied before the destination is founded, so only then can a split be abandoned.
    if (to.isFounding && to.replicas.some((node) => view.failed.includes(node) || isGone(node, view))) {
      return revise(directory, [], { transfers, groups: without(to.id) });
    }
    if (view.finished.get(transfer.id) !== transfer.phase) continue;
    if (transfer.phase === 'cleaning') return revise(directory, [from, to], { transfers });

    const rest = cutSpan(from, transfer);
    const isPinned = transfer.start === from.start && transfer.end === to.start ? from.isPinned : to.isPinned;
    const grown = { ...to, ...joinSpans(to, transfer), isPinned };
    if (isEmptySpan(rest)) return revise(directory, [grown], { transfers, groups: without(from.id) });
    const cleaning = [...transfers, { ...transfer, phase: 'cleaning' } as const];
    return revise(directory, [{ ...from, ...rest }, grown], { transfers: cleaning });
  }
  return undefined;
}

/** Splits a range that is filling up or too busy, or merges two that are small and quiet. */
export function resize(directory: Directory, view: ClusterView): Directory | undefined {
  if (directory.transfers.length >= TRANSFERS_MAX) return undefined;
  const { rangeBytesMax, rangeOperationsMax } = view.settings;
  const ranges = rangesOf(directory);
  const byId = new Map(ranges.map((range) => [range.id, range]));
  const table = KeyRanges.of(
    directory.version,
    ranges.map(({ id, start, end }) => ({ id, start, end: end === KEY_END ? undefined : end, replicas: [] })),
    directory.nextGroup,
  );
  const loadOf = ({ id }: { readonly id: number }): RangeLoad | undefined => {
    const range = byId.get(id)!;
    return range.isFounding || isTransferring(directory, range) ? undefined : reportOf(view, range);
  };
  for (const range of ranges) {
    const key = loadOf(range) && wantedSplitKey(view, range);
    if (key !== undefined) return split(directory, view, range, key, false);
  }
  const busy = ranges.filter(
    (range) => (view.reports.get(range.id)?.operationsPerSecond ?? 0) > rangeOperationsMax / 4,
  );
  const maySplitByLoad = busy.length < HOT_RANGES_PER_NODE * usableNodes(directory, view).length;
  for (const advice of adviseRanges(table, loadOf, {
    sizeMaxBytes: rangeBytesMax,
    operationsPerSecondMax: rangeOperationsMax,
  })) {
    const range = byId.get(advice.range.id)!;
    if (advice.kind === 'split' && advice.at < range.end) {
      if (maySplitByLoad || loadOf(range)!.sizeBytes > rangeBytesMax)
        return split(directory, view, range, advice.at, false);
    } else if (advice.kind === 'merge') {
      const right = byId.get(advice.with.id)!;
      const isQuiet = (group: Group): boolean => view.unchanged.has(group.id) && isSettled(group, directory, view);
      if (!right.isPinned && isQuiet(range) && isQuiet(right)) return merge(directory, view, range, right);
    }
  }
  return undefined;
}

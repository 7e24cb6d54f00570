/** Decides where replicas and leaders should be. Each function returns the next directory, or undefined to leave it. */
import { haveSameNodes } from '../leader/reconfiguration.ts';
import { DIRECTORY_GROUP, type Directory, type Group } from '../protocol/directory.ts';
import { type ClusterView, isTransferring, reportOf, revise, usableNodes } from './cluster-view.ts';

/** How many groups may be copying a replica at once. */
const MOVES_MAX = 4;

/** Lets former replicas be deleted, once the group's committed configuration no longer has them. */
export function finishMove(directory: Directory, view: ClusterView): Directory | undefined {
  const moved = directory.groups.find(
    (group) =>
      group.hosts.length > group.replicas.length && haveSameNodes(reportOf(view, group)?.voters ?? [], group.replicas),
  );
  return moved && revise(directory, [{ ...moved, hosts: moved.replicas }]);
}

export function forgetRemovedNodes(directory: Directory, view: ClusterView): Directory | undefined {
  const draining = directory.draining.filter((node) => !isGone(node, view));
  return draining.length === directory.draining.length ? undefined : revise(directory, [], { draining });
}

/** Replaces replicas on nodes that are removed, draining or have failed, and adds or removes replicas as needed. */
export function repair(directory: Directory, view: ClusterView): Directory | undefined {
  const isLeaving = (node: number): boolean => directory.draining.includes(node) || isGone(node, view);
  const spares = leastLoaded(directory, view);
  const hasRoom = directory.groups.filter((group) => isCopying(group, view)).length < MOVES_MAX;
  for (const group of directory.groups) {
    if (group.isFounding || !(hasRoom || isCopying(group, view))) continue;
    const { replicas } = group;
    const spare = spares.find((node) => !replicas.includes(node));
    // Without a spare, a failed node keeps its place, because it may come back.
    const lost = replicas.find((node) => isLeaving(node) || (spare !== undefined && view.failed.includes(node)));
    const kept = replicas.filter((node) => node !== lost).slice(0, view.settings.replicas);
    const wanted = spare !== undefined && kept.length < view.settings.replicas ? [...kept, spare] : kept;
    if (wanted.length > 0 && !haveSameNodes(wanted, replicas)) return place(directory, group, wanted);
  }
  return undefined;
}

/** Moves one replica from the node with the most to the node with the fewest. */
export function balanceReplicas(directory: Directory, view: ClusterView): Directory | undefined {
  if (directory.groups.filter((group) => isCopying(group, view)).length >= MOVES_MAX / 2) return undefined;
  const nodes = leastLoaded(directory, view);
  const [to, from] = [nodes[0], nodes.at(-1)];
  if (to === undefined || from === undefined || replicasOn(directory, from) - replicasOn(directory, to) < 2)
    return undefined;
  const group = directory.groups.find(
    (each) => isSettled(each, directory, view) && each.replicas.includes(from) && !each.replicas.includes(to),
  );
  return group && place(directory, group, [...group.replicas.filter((node) => node !== from), to]);
}

/** Gives one range a preferred leader that leads at least two ranges fewer than its present one. */
export function balanceLeaders(directory: Directory, view: ClusterView): Directory | undefined {
  const usable = usableNodes(directory, view);
  const leaders = new Map<number, number>();
  for (const { replicas } of directory.groups) leaders.set(replicas[0]!, (leaders.get(replicas[0]!) ?? 0) + 1);
  const count = (node: number): number => leaders.get(node) ?? 0;
  for (const group of directory.groups) {
    // Moving the directory's leader would pause all transactions.
    if (group.id === DIRECTORY_GROUP || !isSettled(group, directory, view)) continue;
    const { replicas } = group;
    const better = replicas.find((node) => usable.includes(node) && count(node) + 2 <= count(replicas[0]!));
    if (better !== undefined) return place(directory, group, [better, ...replicas.filter((node) => node !== better)]);
  }
  return undefined;
}

/** The usable nodes, starting with the one that has the fewest replicas. */
export function leastLoaded(directory: Directory, view: ClusterView): readonly number[] {
  const counts = new Map(usableNodes(directory, view).map((node) => [node, replicasOn(directory, node)]));
  return [...counts.keys()].sort((a, b) => counts.get(a)! - counts.get(b)!);
}

/** Whether the group is healthy, and neither moving nor part of a transfer. */
export function isSettled(group: Group, directory: Directory, view: ClusterView): boolean {
  const report = reportOf(view, group);
  if (report === undefined || report.lagging.length > 0 || group.isFounding || isCopying(group, view)) return false;
  return !isTransferring(directory, group);
}

/** Whether the group's voters are not yet known to be its replicas. */
export function isCopying(group: Group, view: ClusterView): boolean {
  const voters = view.reports.get(group.id)?.voters;
  return group.hosts.length > group.replicas.length || (voters !== undefined && !haveSameNodes(voters, group.replicas));
}

/** A node that responds is not gone, because this node's member list may be outdated after a restart. */
export function isGone(node: number, { members, live }: ClusterView): boolean {
  return !members.includes(node) && !live.includes(node);
}

function replicasOn({ groups }: Directory, node: number): number {
  return groups.reduce((count, { replicas }) => count + (replicas.includes(node) ? 1 : 0), 0);
}

function place(directory: Directory, group: Group, replicas: readonly number[]): Directory {
  return revise(directory, [{ ...group, replicas, hosts: [...new Set([...group.hosts, ...replicas])] }]);
}

import type { Directory, Group } from '../protocol/directory.ts';
import type { GroupReport } from '../protocol/messages.ts';
import type { Settings } from '../settings.ts';

export interface Report extends GroupReport {
  readonly leader: number;
  /** The version of the leader's directory when it reported. */
  readonly version: number;
}

/** What the directory's leader has observed. The planner decides from this and the directory alone. */
export interface ClusterView {
  readonly settings: Settings;
  readonly members: readonly number[];
  /** The nodes that have responded recently. */
  readonly live: readonly number[];
  /** The nodes that have not responded for `replaceAfterMs`. */
  readonly failed: readonly number[];
  readonly reports: ReadonlyMap<number, Report>;
  /** The groups that have not changed for `mergeAfterMs`. */
  readonly unchanged: ReadonlySet<number>;
  /** For each transfer, the last phase whose work is done. */
  readonly finished: ReadonlyMap<number, 'copying' | 'cleaning'>;
}

/** A group's report, unless it predates the group's last change. */
export function reportOf({ reports }: ClusterView, group: Group): Report | undefined {
  const report = reports.get(group.id);
  return report !== undefined && report.version >= group.changedAt ? report : undefined;
}

export function isTransferring({ transfers }: Directory, { id }: Group): boolean {
  return transfers.some(({ from, to }) => from === id || to === id);
}

/** The nodes that can take a new replica. */
export function usableNodes({ draining }: Directory, { members, live }: ClusterView): readonly number[] {
  return members.filter((node) => live.includes(node) && !draining.includes(node));
}

/** Returns the next version of the directory, with some groups changed. A new id adds a group. */
export function revise(
  directory: Directory,
  changed: readonly Group[],
  rest: Partial<Omit<Directory, 'version'>> = {},
): Directory {
  const version = directory.version + 1;
  const groups = new Map((rest.groups ?? directory.groups).map((group) => [group.id, group]));
  for (const group of changed) groups.set(group.id, { ...group, changedAt: version });
  return { ...directory, ...rest, version, groups: [...groups.values()] };
}

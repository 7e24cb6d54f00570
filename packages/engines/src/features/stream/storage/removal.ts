/** Removes groups and streams. Every step can be repeated, so a call that was interrupted is completed by the next. */
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { streamSettings } from '../options.ts';
import { deadLettersOf, Log } from './log.ts';
import { cursorsOf, type Group, idOf, REMOVED, type Removal, renewalsOf, type Snapshot, writeOf } from './records.ts';
import { oldestOf, trimWhile } from './retention.ts';

/** A consumer that has been unreachable for longer than this takes its removed group for a lost one. */
const REMEMBERED_MS = 7 * 86_400_000;
const REMEMBERED_MAX = 300;
/**
 * After this many attempts, a deletion leaves the events of producers that keep appending, or fails if they have
 * versions.
 */
const DELETIONS_MAX = 5;

export const removalsOf = (snapshot: Snapshot): readonly Removal[] =>
  snapshot.record<Removal[]>(REMOVED, 0).value ?? [];

/** Returns whether the group existed. */
export async function removeGroup<Tx>(log: Log<Tx>, name: string): Promise<boolean> {
  const existed = await unlist(log, (group) => group.name === name);
  await deleteRemains(log, name);
  return existed;
}

/** Returns whether the stream existed. */
export async function deleteStream<Tx>(log: Log<Tx>): Promise<boolean> {
  let latest = await log.loadLatest();
  const existed = latest.exists;
  for (let attempt = 0; attempt < DELETIONS_MAX; attempt++) {
    const wasVersioned = latest.state.isVersioned;
    const isRemoved = await deleteThrough(log, latest.state.head);
    // This also tells the log that the next append has to create the stream.
    latest = await log.loadLatest();
    // An append that was in flight may have continued the versions of a key, which would now lack its first events.
    if (isRemoved && !(wasVersioned && latest.state.isVersioned)) return existed;
  }
  if (!latest.state.isVersioned) return existed;
  const message = `stream ${log.name} is only partly deleted, because producers keep appending to it: stop them, and delete it again`;
  throw new EngineError('unavailable', message, { outcome: 'unknown' });
}

/**
 * Deletes the events up to a position that were appended by a time, and returns their number. The time tells them from
 * those of a later stream with the same name. It deletes nothing while the stream has a group.
 */
export async function deleteSeenEvents(
  context: Context<unknown>,
  name: string,
  seen: { readonly position: number; readonly untilMs: number },
): Promise<number> {
  const log = new Log(context, name, streamSettings({}));
  const isSeen = ({ position, timeMs }: StoredStreamEvent): boolean =>
    position <= seen.position && Math.floor(timeMs) <= seen.untilMs;
  let snapshot = await log.loadLatest();
  const before = snapshot.header.value.trimmed;
  while (snapshot.exists && snapshot.header.value.groups.length === 0) {
    const oldest = await oldestOf(log, snapshot);
    const { version, value } = snapshot.header;
    if (oldest === undefined) await log.request((store) => store.remove(name, value.trimmed, version));
    if (oldest === undefined || !isSeen(oldest)) break;
    await trimWhile(log, snapshot, isSeen);
    snapshot = await log.load();
  }
  return Math.max(0, snapshot.header.value.trimmed - before);
}

/** Deletes the groups, and the events up to a position. Returns whether that was all, so that the stream is gone. */
async function deleteThrough<Tx>(log: Log<Tx>, head: number): Promise<boolean> {
  await unlist(log, () => true);
  let snapshot = await log.load([REMOVED]);
  for (const name of new Set(removalsOf(snapshot).map((removal) => removal.name))) await deleteRemains(log, name);
  while ((await oldestOf(log, snapshot)) !== undefined && snapshot.header.value.trimmed < head) {
    await trimWhile(log, snapshot, ({ position }) => position <= head);
    snapshot = await log.load();
  }
  if (!snapshot.exists) return true;
  const { version, value } = snapshot.header;
  return value.groups.length === 0 && log.request((store) => store.remove(log.name, value.trimmed, version));
}

/**
 * Takes groups out of the header. They are recorded as removed first, so that their consumers do not create them again.
 */
async function unlist<Tx>(log: Log<Tx>, isRemoved: (group: Group) => boolean): Promise<boolean> {
  let existed = false;
  await log.changeHeader(async ({ header: { value }, state: { nowMs } }) => {
    const added = value.groups.filter(isRemoved).map((group) => ({ name: group.name, id: idOf(group), atMs: nowMs }));
    if (added.length === 0) return undefined;
    existed = true;
    await log.request((store) => store.remind(log.name, nowMs + REMEMBERED_MS));
    await changeRemovals(log, (removals) => [...removals, ...added].slice(-REMEMBERED_MAX));
    return { ...value, groups: value.groups.filter((group) => !isRemoved(group)) };
  });
  return existed;
}

/** Deletes the records and dead letters of a group, unless it has been created again. */
async function deleteRemains<Tx>(log: Log<Tx>, name: string): Promise<void> {
  const sets = [cursorsOf(name), renewalsOf(name)];
  let isGone = false;
  await log.change(sets, (snapshot) => {
    isGone = snapshot.group(name) === undefined;
    const records = isGone ? snapshot.state.records.filter(({ set }) => sets.includes(set)) : [];
    return records.map((record) => writeOf(log.context.env, record, undefined));
  });
  if (isGone)
    await deleteStream(new Log(log.context, deadLettersOf(log.name, name), { timeoutMs: log.settings.timeoutMs }));
}

/** Forgets the groups that were removed long ago. A handler that was still running may have left a dead letter. */
export async function forgetRemovals<Tx>(log: Log<Tx>, snapshot: Snapshot): Promise<void> {
  const isOld = ({ atMs }: Removal): boolean => atMs + REMEMBERED_MS <= snapshot.state.nowMs;
  const old = removalsOf(snapshot).filter(isOld);
  for (const { name } of old) await deleteRemains(log, name);
  if (old.length > 0) await changeRemovals(log, (removals) => removals.filter((removal) => !isOld(removal)));
}

async function changeRemovals<Tx>(log: Log<Tx>, next: (removals: readonly Removal[]) => Removal[]): Promise<void> {
  await log.change([REMOVED], (snapshot) => {
    const removals = next(removalsOf(snapshot));
    return [writeOf(log.context.env, snapshot.record(REMOVED, 0), removals.length === 0 ? undefined : removals)];
  });
}

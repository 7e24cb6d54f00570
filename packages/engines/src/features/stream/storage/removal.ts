/** Removes groups and streams. Every step can be repeated, so a call that was interrupted is completed by the next. */
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { streamSettings } from '../options.ts';
import { deadLettersOf, Log } from './log.ts';
import { cursorsOf, type Group, idOf, REMOVED, type Removal, renewalsOf, type Snapshot, writeOf } from './records.ts';
import { oldestOf, trimWhile } from './retention.ts';

/**
 * How long the removal of a group is recorded. A consumer that reconnects later than this assumes that a failover has
 * lost its group, and creates it again.
 */
const REMEMBERED_MS = 7 * 86_400_000;
const REMEMBERED_MAX = 300;
/**
 * The most attempts to delete a stream to which producers keep appending. After that, `deleteStream` leaves the new
 * events, and throws if the stream is versioned.
 */
const DELETIONS_MAX = 5;

export const removalsOf = (snapshot: Snapshot): readonly Removal[] =>
  snapshot.record<Removal[]>(REMOVED, 0).value ?? [];

/** Removes a consumer group with its cursors and dead letters. Returns whether the group existed. */
export async function removeGroup<Tx>(log: Log<Tx>, name: string): Promise<boolean> {
  const existed = await unlist(log, (group) => group.name === name);
  await deleteRemains(log, name);
  return existed;
}

/** Deletes a stream with its groups and events. Returns whether the stream existed. */
export async function deleteStream<Tx>(log: Log<Tx>): Promise<boolean> {
  let latest = await log.loadLatest();
  const existed = latest.exists;
  for (let attempt = 0; attempt < DELETIONS_MAX; attempt++) {
    const wasVersioned = latest.state.isVersioned;
    const isRemoved = await deleteThrough(log, latest.state.head);
    // If the stream is gone, this load also resets `log.isOpen`, so that the next append creates the stream again.
    latest = await log.loadLatest();
    // In a versioned stream, a concurrent append may have stored a later version of a key whose first events are now
    // deleted. So if the stream exists again, it is deleted again.
    if (isRemoved && !(wasVersioned && latest.state.isVersioned)) return existed;
  }
  if (!latest.state.isVersioned) return existed;
  const message = `stream ${log.name} is only partly deleted, because producers keep appending to it: stop them, and delete it again`;
  throw new EngineError('unavailable', message, { outcome: 'unknown' });
}

/**
 * Deletes the events that a user has seen on the dashboard, and returns their number. These are the events up to
 * `seen.position` that were appended no later than `seen.untilMs`. The time limit protects a later stream with the same
 * name. If no event is left, the stream itself is removed. Deletes nothing while the stream has a group.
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

/** Deletes all groups, and the events up to `head`. If no event is left, it removes the stream and returns true. */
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
 * Removes the matching groups from the header, and returns whether there were any. The removals are recorded first, so
 * that the groups' consumers do not create them again.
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

/** Deletes the cursors, renewals and dead letters of a removed group. Does nothing if the group exists again. */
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

/**
 * Deletes the `Removal` records that are older than `REMEMBERED_MS`. It first deletes the cursors and dead letters of
 * those groups again, because a handler that was running during the removal may have added a dead letter.
 */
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

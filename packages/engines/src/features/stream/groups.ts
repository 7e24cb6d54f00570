/** Creates, moves, pauses and unblocks consumer groups. */
import type { StoredStreamEvent, StreamWrite } from '../../ports/stream-store.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { Values } from '../../runtime/values/values.ts';
import { deadLetterOf } from './events.ts';
import type { CheckedStart, OwnedStart, StreamBlockOptions } from './options.ts';
import { Handles } from './storage/handle.ts';
import { type Log, trimmedError } from './storage/log.ts';
import {
  type Cursor,
  cursorsOf,
  type Failure,
  type Group,
  type Header,
  idOf,
  movedTo,
  type Snapshot,
  unpackFailure,
  type Versioned,
  writeOf,
} from './storage/records.ts';
import { offsetsAt, positionBefore } from './storage/search.ts';

/** The number of groups is limited, because the stream's header has an entry for each. */
const GROUPS_MAX = 100;

/** The result of {@link Stream.seek}. */
export interface StreamSeekResult {
  /** The group continues after this position. */
  readonly position: number;
  /** The number of events in the stream after `position`. */
  readonly lag: number;
}

/** The result of {@link Stream.seekPlan}. */
export interface StreamSeekPlan extends StreamSeekResult {
  /** The number of events that the group has already passed, and would get again. */
  readonly replayed: number;
  /** The number of events that the group has not handled, and would pass over. */
  readonly skipped: number;
}

/**
 * Creates the group unless it exists, and returns it. Without `from`, a new group starts at the oldest event that the
 * stream still has.
 */
export async function join<Tx>(
  log: Log<Tx>,
  name: string,
  from: CheckedStart | OwnedStart | undefined,
): Promise<Group> {
  if (typeof from === 'object' && 'owner' in from) return joinAsOwner(log, name, from);
  const user = { hasConsumers: true } as const;
  const make = async (snapshot: Snapshot): Promise<Group> => ({
    ...(await newGroup(log, snapshot, name, from)),
    ...user,
  });
  const group = await takeIfUnused(log, await create(log, name, make), user);
  if (group.owner !== undefined) throw inUse(log, group, 'the consumer');
  return group;
}

/** Records who uses a group that has no user yet, such as one that `seek()` has created. Returns the stored group. */
async function takeIfUnused<Tx>(
  log: Log<Tx>,
  found: Group,
  user: Pick<Group, 'owner' | 'hasConsumers'>,
): Promise<Group> {
  let group = found;
  const isUsed = (): boolean => (group.owner ?? group.hasConsumers) !== undefined;
  if (isUsed()) return group;
  await log.changeHeader((snapshot) => {
    group = existing(log, snapshot, found.name);
    if (isUsed()) return undefined;
    group = { ...group, ...user };
    return withGroup(log, snapshot, group);
  });
  return group;
}

function inUse<Tx>(log: Log<Tx>, { name, owner }: Group, newcomer: string): EngineError {
  const user = owner === undefined ? 'a consumer' : `${owner.kind} ${owner.name}`;
  return invalid(`the group ${name} of stream ${log.name} belongs to ${user}: pass another group to ${newcomer}`);
}

async function newGroup<Tx>(log: Log<Tx>, snapshot: Snapshot, name: string, from?: CheckedStart): Promise<Group> {
  if (from !== undefined) checkNotTrimmed(log.name, snapshot.header.value, from);
  return (await placed(log, snapshot, name, from ?? 'earliest')).group;
}

/** Joins the group of a trigger or of `wf.waitFor()`, and records its workflow or queue as the owner. */
async function joinAsOwner<Tx>(log: Log<Tx>, name: string, start: OwnedStart): Promise<Group> {
  const { owner, from, declaredAt } = start;
  const subject = `the trigger of ${owner.kind} ${owner.name}`;
  await start.beforeJoin?.();
  let made: { readonly epoch: string; readonly leftOut: number } | undefined;
  const make = async (snapshot: Snapshot): Promise<Group> => {
    if (from !== undefined) return { ...(await newGroup(log, snapshot, name, from)), owner };
    // The store has read its clock before its response arrived. So this time can be slightly early, but never late.
    const declaredMs = Math.floor(snapshot.state.nowMs - (log.context.env.clock.monotonic() - declaredAt));
    const position = await positionBefore(log, snapshot, declaredMs);
    const { group } = await placed(log, snapshot, name, position + 1);
    made = { epoch: group.epoch, leftOut: position - snapshot.header.value.trimmed };
    return { ...group, owner };
  };
  const group = await takeIfUnused(log, await create(log, name, make), { owner });
  if (group.owner?.kind !== owner.kind || group.owner.name !== owner.name) throw inUse(log, group, subject);
  if (made?.epoch === group.epoch && made.leftOut > 0) {
    const events = made.leftOut === 1 ? '1 earlier event' : `${made.leftOut} earlier events`;
    const message = `${subject} is new, and leaves out ${events} of stream ${log.name}: to act on them, seek() its group ${name} to 'earliest'`;
    log.context.warnings.emit('QUORATE_STREAM', message);
  }
  return group;
}

/**
 * Creates a group again after a failover has lost it. The lost group began at the time `lost.sinceMs`, after the
 * offsets in `lost.start`. If the failover also lost events, newer events may have reused offsets up to `lost.start`.
 * So the group starts early enough to include every event that was appended since `lost.sinceMs`.
 */
export function rejoin<Tx>(log: Log<Tx>, lost: Group): Promise<Group> {
  return create(log, lost.name, async (snapshot) => {
    const { floors } = snapshot.header.value;
    const byTime = await offsetsAt(log, snapshot, await positionBefore(log, snapshot, lost.sinceMs ?? 0));
    const known = lost.start.length === floors.length ? lost.start : floors;
    const start = floors.map((floor, partition) => Math.max(floor, Math.min(known[partition]!, byTime[partition]!)));
    return { ...lost, id: idOf(lost), epoch: randomId(log.context.env), start };
  });
}

async function create<Tx>(log: Log<Tx>, name: string, make: (snapshot: Snapshot) => Promise<Group>): Promise<Group> {
  await log.open();
  let group = (await log.loadLatest()).group(name);
  if (group !== undefined) return group;
  await log.changeHeader(async (snapshot) => {
    group = snapshot.group(name);
    if (group !== undefined) return undefined;
    group = await make(snapshot);
    return withGroup(log, snapshot, group);
  });
  return group!;
}

/** Counts the events between the cursors of a group and `start`. A new group has none. */
function distanceTo(snapshot: Snapshot, { name, start }: Group): Pick<StreamSeekPlan, 'replayed' | 'skipped'> {
  const former = snapshot.group(name);
  const distance = { replayed: 0, skipped: 0 };
  for (const { slot, value } of former === undefined ? [] : snapshot.cursors(former)) {
    // Events that retention has deleted are lost with or without the seek.
    const ahead = start[slot]! - Math.max(value.offset, snapshot.header.value.floors[slot]!);
    distance[ahead > 0 ? 'skipped' : 'replayed'] += Math.abs(ahead);
  }
  return distance;
}

export async function seekPlan<Tx>(log: Log<Tx>, name: string, to: CheckedStart): Promise<StreamSeekPlan> {
  await log.inspect();
  const snapshot = await log.load([cursorsOf(name)]);
  checkNotTrimmed(log.name, snapshot.header.value, to);
  const { group, position } = await placed(log, snapshot, name, to);
  return { position, lag: snapshot.state.head - position, ...distanceTo(snapshot, group) };
}

export async function seek<Tx>(
  log: Log<Tx>,
  name: string,
  to: CheckedStart,
  skipUnhandled: boolean,
): Promise<StreamSeekResult> {
  await log.load();
  await log.open();
  await log.loadLatest();
  let result!: StreamSeekResult;
  await log.change([cursorsOf(name)], async (snapshot) => {
    const former = snapshot.group(name);
    checkNotTrimmed(log.name, snapshot.header.value, to);
    const { group, position } = await placed(log, snapshot, name, to);
    const { replayed, skipped } = distanceTo(snapshot, group);
    if (replayed > 0 && skipped > 0 && !skipUnhandled) {
      const message = `the seek would make group ${name} of stream ${log.name} replay ${replayed} events, and pass over ${skipped} that it has not handled in other partitions: let those partitions catch up, seek further back, or confirm with skipUnhandled`;
      throw new EngineError('refused', message, { reason: 'seek-skips-events', outcome: 'not-applied' });
    }
    result = { position, lag: snapshot.state.head - position };
    const { isPaused, owner, hasConsumers } = former ?? {};
    const header = withGroup(log, snapshot, { ...group, id: former && idOf(former), isPaused, owner, hasConsumers });
    return [writeOf(log.context.env, snapshot.header, header)];
  });
  // The seek has changed only the header, which a batch's transaction does not check. Rewriting the cursors changes
  // their versions, so that batches from before the seek cannot commit.
  await changeCursors(log, name, (cursor, snapshot) => {
    const stored = snapshot.record<Cursor>(cursor.set, cursor.slot).value;
    return stored?.epoch === cursor.value.epoch ? undefined : cursor.value;
  });
  return result;
}

/**
 * Throws if `to` is `earliest` or a time, and retention has deleted events from there on. An application that rebuilds
 * its state from only the remaining events would silently get a wrong result.
 */
function checkNotTrimmed(stream: string, { trimmed, trimmedMs = -Infinity }: Header, to: CheckedStart): void {
  const missesEvents = to === 'earliest' ? trimmed > 0 : typeof to === 'object' && to.getTime() <= trimmedMs;
  if (!missesEvents) return;
  const message = `retention has deleted the events of stream ${stream} up to position ${trimmed}: to replay only those that are left, start at position ${trimmed + 1}`;
  throw new EngineError('refused', message, { reason: 'trimmed' });
}

export function setPaused<Tx>(log: Log<Tx>, name: string, isPaused: boolean): Promise<void> {
  return log.changeHeader((snapshot) => {
    const group = existing(log, snapshot, name);
    if ((group.isPaused === true) === isPaused) return undefined;
    return withGroup(log, snapshot, { ...group, isPaused: isPaused || undefined });
  });
}

/** Makes the stopped and retrying partitions retry immediately. Returns the number of partitions affected. */
export async function redrive<Tx>(log: Log<Tx>, name: string, options: StreamBlockOptions): Promise<number> {
  const isChosen = await chooser(log, options);
  return changeCursors(log, name, (cursor, snapshot) => {
    const { epoch, offset, singleThrough, sizeMax, error, isStopped, retryAtMs } = cursor.value;
    if (!isChosen(cursor, snapshot) || (!isStopped && retryAtMs === undefined)) return undefined;
    return { epoch, offset, singleThrough, sizeMax, error };
  });
}

/**
 * Unblocks a group's partitions, and returns how many it has moved forward. A stopped partition skips its failed event,
 * which becomes a dead letter. A partition whose unread events were deleted by retention skips those events. An event
 * that is still being retried may yet succeed, so it is skipped only if `options.position` names it.
 */
export async function skip<Tx>(log: Log<Tx>, name: string, options: StreamBlockOptions): Promise<number> {
  const isChosen = await chooser(log, options);
  await log.changeHeader((snapshot) => {
    const group = existing(log, snapshot, name);
    return group.owner?.role === 'waits'
      ? withGroup(log, snapshot, { ...group, skipped: snapshot.state.head })
      : undefined;
  });
  // The callback below runs again if a retrying consumer writes the cursor concurrently. This set keeps it from
  // dead-lettering an event twice.
  const lettered = new Set<number>();
  return changeCursors(log, name, async (cursor, snapshot) => {
    const { slot: partition, value } = cursor;
    if (!isChosen(cursor, snapshot)) return undefined;
    if (snapshot.isBehind(cursor)) return movedTo(value, snapshot.header.value.floors[partition]!);
    if (!value.isStopped && (options.position === undefined || value.failures === undefined)) return undefined;
    const [event] = await log.read([{ partition, after: value.offset, limit: 1 }]);
    if (event !== undefined && !lettered.has(event.position)) {
      await deadLetter(log, name, event, unpackFailure(log.context.values, value.error!));
      lettered.add(event.position);
    }
    // An attempt at the skipped event may be in flight. It can no longer commit, but its claim is kept, so that the
    // next event is not handled before that attempt has ended.
    const claim = value.claim && { renewedAs: cursor.version, ...value.claim };
    return { ...movedTo(value, value.offset + 1), claim };
  });
}

/**
 * Returns a predicate that selects the cursors to which `redrive()` or `skip()` applies: the cursor of `partition`, or
 * the cursor whose next event is at `position`. Without these options, it selects all.
 */
async function chooser<Tx>(
  log: Log<Tx>,
  { partition, position }: StreamBlockOptions,
): Promise<(cursor: Versioned<Cursor>, snapshot: Snapshot) => boolean> {
  const [event] = await log.peek(position === undefined ? [] : [{ after: position - 1 }]);
  return (cursor, snapshot) => {
    const { slot, value } = cursor;
    if ((partition ?? slot) !== slot) return false;
    if (position === undefined) return true;
    // A caller computes `position` by adding 1 to the position in the partition's status. If retention has deleted the
    // partition's next event, the status reports the cursor's offset there, because the real position is unknown. In
    // that case, compare `position` with the offset plus 1.
    if (snapshot.isBehind(cursor)) return partition !== undefined && position === value.offset + 1;
    return event?.partition === slot && event.offset === value.offset + 1;
  };
}

export async function deadLetter<Tx>(
  log: Log<Tx>,
  group: string,
  event: StoredStreamEvent,
  error: Failure,
): Promise<void> {
  const { message, details = { name: 'Error', message } } = error;
  const { appender } = log.context.state(Handles<Tx>).deadLetters(log, group);
  const { values } = log.context;
  await appender.append({ events: [deadLetterOf(values, withCurrentKey(values, event), message, details)] });
}

export function existing<Tx>(log: Log<Tx>, snapshot: Snapshot, name: string): Group {
  const group = snapshot.group(name);
  if (group !== undefined) return group;
  throw new EngineError('refused', `stream ${log.name} has no group named ${name}`, { reason: 'not-found' });
}

/** Applies `next` to each cursor of a group, and returns the number that it has changed. */
function changeCursors<Tx>(
  log: Log<Tx>,
  name: string,
  next: (cursor: Versioned<Cursor>, snapshot: Snapshot) => Cursor | undefined | Promise<Cursor | undefined>,
): Promise<number> {
  return log.change([cursorsOf(name)], async (snapshot) => {
    const writes: StreamWrite[] = [];
    for (const cursor of snapshot.cursors(existing(log, snapshot, name))) {
      const value = await next(cursor, snapshot);
      if (value !== undefined) writes.push(writeOf(log.context.env, cursor, value));
    }
    return writes;
  });
}

function withGroup<Tx>(log: Log<Tx>, { header, exists }: Snapshot, group: Group): Header {
  if (!exists)
    throw new EngineError('unavailable', `stream ${log.name} has just been deleted`, { outcome: 'not-applied' });
  const others = header.value.groups.filter(({ name }) => name !== group.name);
  if (others.length >= GROUPS_MAX)
    throw invalid(`stream ${log.name} already has ${GROUPS_MAX} groups: remove those that are no longer used`);
  return { ...header.value, groups: [...others, group] };
}

/** Builds a group that starts at `to`. Also returns the position after which it starts. */
async function placed<Tx>(
  log: Log<Tx>,
  snapshot: Snapshot,
  name: string,
  to: CheckedStart,
): Promise<{ group: Group; position: number }> {
  const { env } = log.context;
  const position = await positionOf(log, snapshot, to);
  // If `to` is a future time, the group skips the events that are appended before it (`notBeforeMs`). The caller's
  // clock decides whether `to` is in the future, because the store's clock may be behind. By the store's clock,
  // `new Date()` could count as future, and the group would skip the next events.
  const notBeforeMs = typeof to === 'object' && to.getTime() > Math.ceil(env.clock.wall()) ? to.getTime() : undefined;
  const start = await offsetsAt(log, snapshot, position);
  const sinceMs = snapshot.state.nowMs;
  return { group: { name, epoch: randomId(env), start, startPosition: position + 1, sinceMs, notBeforeMs }, position };
}

async function positionOf<Tx>(log: Log<Tx>, snapshot: Snapshot, to: CheckedStart): Promise<number> {
  const { trimmed } = snapshot.header.value;
  const { head } = snapshot.state;
  if (to === 'earliest') return trimmed;
  if (to === 'latest') return head;
  if (typeof to === 'object') return positionBefore(log, snapshot, to.getTime());
  if (to <= trimmed) throw trimmedError(log.name, `position ${to}`, trimmed + 1);
  if (to > head + 1) throw invalid(`stream ${log.name} ends at position ${head}, so a group cannot continue at ${to}`);
  return to - 1;
}

function withCurrentKey(values: Values, event: StoredStreamEvent): StoredStreamEvent {
  try {
    return { ...event, body: values.reseal(event.body) };
  } catch {
    // Keep the body as it is. A failing codec may be the very reason why the event is dead-lettered.
    return event;
  }
}

/** Creates, moves and removes consumer groups. */
import type { StoredStreamEvent, StreamWrite } from '../../ports/stream-store.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { randomId } from '../../runtime/random-id.ts';
import { deadLetterOf } from './events.ts';
import type { StreamStart } from './options.ts';
import { Handles } from './storage/handle.ts';
import { type Log, READ_MAX_BYTES, trimmedError } from './storage/log.ts';
import {
  type Cursor,
  cursorsOf,
  type Failure,
  type Group,
  type Header,
  movedTo,
  renewalsOf,
  type Snapshot,
  unpackFailure,
  type Versioned,
  writeOf,
} from './storage/records.ts';

/** Every consumer reads the header, which has an entry for each group. */
const GROUPS_MAX = 100;

/** Creates the group unless it exists. */
export async function join<Tx>(log: Log<Tx>, name: string, from: StreamStart): Promise<void> {
  await log.open();
  if ((await log.load()).group(name) !== undefined) return;
  if (from !== 'earliest') await log.loadLatest();
  await log.changeHeader((snapshot) => (snapshot.group(name) ? undefined : withGroup(log, snapshot, name, from)));
}

export async function seek<Tx>(log: Log<Tx>, name: string, to: StreamStart): Promise<void> {
  await log.open();
  await log.loadLatest();
  await log.changeHeader((snapshot) => {
    if (snapshot.group(name) !== undefined) checkNotTrimmed(log.name, snapshot.header.value, to);
    return withGroup(log, snapshot, name, to);
  });
  // A transaction checks only its cursor, so the claims of the former epoch end with these writes.
  await changeCursors(log, name, (cursor, snapshot) => {
    const stored = snapshot.record<Cursor>(cursor.set, cursor.slot).value;
    return stored?.epoch === cursor.value.epoch ? undefined : cursor.value;
  });
}

/** A view that is rebuilt from the remaining events would be wrong, without any sign of it. */
function checkNotTrimmed(stream: string, { trimmed, trimmedMs = -Infinity }: Header, to: StreamStart): void {
  const missesEvents = to === 'earliest' ? trimmed > 0 : typeof to === 'object' && to.getTime() <= trimmedMs;
  if (!missesEvents) return;
  const message = `retention has deleted the events of stream ${stream} up to position ${trimmed}: to replay only those that are left, seek to position ${trimmed + 1}`;
  throw new EngineError('refused', message, { reason: 'trimmed' });
}

export async function removeGroup<Tx>(log: Log<Tx>, name: string): Promise<boolean> {
  const existed = (await log.find())?.group(name) !== undefined;
  if (!existed) return false;
  await log.changeHeader(({ header: { value } }) => ({ ...value, groups: without(value, name) }));
  const sets = [cursorsOf(name), renewalsOf(name)];
  await log.change(sets, (snapshot) =>
    snapshot.state.records
      .filter(({ set }) => sets.includes(set) && snapshot.group(name) === undefined)
      .map((record) => writeOf(log.context.env, record, undefined)),
  );
  return true;
}

/** Lets the stopped and retrying partitions try again now. Returns their number. */
export function redrive<Tx>(log: Log<Tx>, name: string): Promise<number> {
  return changeCursors(log, name, ({ value }) => {
    const { epoch, offset, singleThrough, error, isStopped, retryAtMs } = value;
    return isStopped || retryAtMs !== undefined ? { epoch, offset, singleThrough, error } : undefined;
  });
}

/** Moves each stopped partition past its failed event, or past the events that were deleted. Returns their number. */
export function skip<Tx>(log: Log<Tx>, name: string): Promise<number> {
  return changeCursors(log, name, async (cursor, snapshot) => {
    const { slot: partition, value } = cursor;
    if (snapshot.isBehind(cursor)) return movedTo(value, snapshot.header.value.floors[partition]!);
    if (!value.isStopped) return undefined;
    const [event] = await log.read({ partition, after: value.offset, limit: 1, sizeMax: READ_MAX_BYTES });
    if (event !== undefined) await deadLetter(log, name, event, unpackFailure(log.context.values, value.error!));
    return movedTo(value, value.offset + 1);
  });
}

export function deadLetter<Tx>(log: Log<Tx>, group: string, event: StoredStreamEvent, error: Failure): Promise<void> {
  const { message, details = { name: 'Error', message } } = error;
  const { appender } = log.context.state(Handles<Tx>).deadLetters(log, group);
  return appender.append([deadLetterOf(log.context.values, event, message, details)]);
}

/** Returns the number of changed cursors. */
async function changeCursors<Tx>(
  log: Log<Tx>,
  name: string,
  next: (cursor: Versioned<Cursor>, snapshot: Snapshot) => Cursor | undefined | Promise<Cursor | undefined>,
): Promise<number> {
  const changed = new Set<number>();
  await log.change([cursorsOf(name)], async (snapshot) => {
    const group = snapshot.group(name);
    if (group === undefined)
      throw new EngineError('refused', `stream ${log.name} has no group named ${name}`, { reason: 'not-found' });
    const writes: StreamWrite[] = [];
    for (const cursor of snapshot.cursors(group)) {
      const value = await next(cursor, snapshot);
      if (value === undefined) continue;
      changed.add(cursor.slot);
      writes.push(writeOf(log.context.env, cursor, value));
    }
    return writes;
  });
  return changed.size;
}

const without = ({ groups }: Header, name: string): Group[] => groups.filter((group) => group.name !== name);

async function withGroup<Tx>(log: Log<Tx>, snapshot: Snapshot, name: string, to: StreamStart): Promise<Header> {
  const others = without(snapshot.header.value, name);
  if (others.length >= GROUPS_MAX)
    throw invalid(`stream ${log.name} already has ${GROUPS_MAX} groups: remove those that are no longer used`);
  const group = { name, epoch: randomId(log.context.env), start: await offsetsBefore(log, snapshot, to) };
  return { ...snapshot.header.value, groups: [...others, group] };
}

async function offsetsBefore<Tx>(log: Log<Tx>, snapshot: Snapshot, to: StreamStart): Promise<readonly number[]> {
  const { floors, trimmed } = snapshot.header.value;
  const { offsets, head } = snapshot.state;
  if (to === 'earliest') return floors;
  if (to === 'latest') return offsets;
  if (typeof to === 'number' && to <= trimmed) throw trimmedError(log.name, `position ${to}`, trimmed + 1);
  if (typeof to === 'number' && to > head + 1)
    throw invalid(`stream ${log.name} ends at position ${head}, so a group cannot continue at ${to}`);
  const isBefore = ({ position, timeMs }: StoredStreamEvent): boolean =>
    typeof to === 'number' ? position < to : timeMs < to.getTime();
  // Positions and times both increase along a partition, so a binary search needs no further index.
  const found: number[] = [];
  for (const [partition, floor] of floors.entries()) {
    let [low, high] = [floor, offsets[partition]!];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const event = await log.peek(partition, middle);
      if (event === undefined || isBefore(event)) low = middle + 1;
      else high = middle;
    }
    found.push(low);
  }
  return found;
}

/**
 * The lanes of a stream: its log, and each partition. A key of a lane holds a run of consecutive events, one JSON line
 * for each, and is named after the number of the last. Writing a key costs a node much more than a line does.
 */
import type { StreamRange } from '../../../ports/stream-store.ts';
import type { Operation } from '../client.ts';
import { type Change, change, type Directory } from '../queues/directory.ts';
import { bodyKey, type Entry, keyPrefix, lanePrefix, numberKey } from './layout.ts';

/** Trimming a run deletes up to four more keys for each event, and must fit into one change. */
const RUN_MAX = 14;
/** A run ends when it has this length, so that a read of one event stays small. */
const RUN_MAX_LENGTH = 8192;
/** An entry can have headers of many kilobytes, so a page of them is fetched in parts. */
export const SCAN_MAX = 200;

interface Run {
  readonly key: string;
  readonly revision: number;
  /** The number of the event before its first. */
  readonly after: number;
  readonly lines: readonly string[];
}

/** Returns the writes that append the entries to the log and to their partitions. */
export function runWrites(directory: Directory, entries: readonly Entry[]): Operation[] {
  const runs: { partition: number | undefined; last: number; text: string; count: number }[] = [];
  const open = new Map<number | undefined, (typeof runs)[number]>();
  const add = (partition: number | undefined, last: number, line: string): void => {
    const run = open.get(partition);
    if (run !== undefined && run.count < RUN_MAX && run.text.length + line.length <= RUN_MAX_LENGTH) {
      run.last = last;
      run.text += `\n${line}`;
      run.count += 1;
    } else open.set(partition, runs[runs.push({ partition, last, text: line, count: 1 }) - 1]!);
  };
  for (const entry of entries) {
    const line = JSON.stringify(entry);
    add(undefined, entry.position, line);
    add(entry.partition, entry.offset, line);
  }
  return runs.map(({ partition, last, text }) => directory.put(lanePrefix(partition) + numberKey(last), text));
}

/** Returns the runs that have events of the range. */
async function runsIn(directory: Directory, { partition, after, limit }: StreamRange): Promise<Run[]> {
  const [prefix, through] = [lanePrefix(partition), after + limit];
  const runs: Run[] = [];
  for (let last = after; last < through;) {
    const options = {
      from: numberKey(last + 1),
      to: numberKey(through + RUN_MAX),
      limit: Math.min(SCAN_MAX, through - last),
    };
    const { entries } = await directory.scan(prefix, options);
    for (const { key, value, revision } of entries) {
      const lines = value.split('\n');
      last = Number.parseInt(key.slice(prefix.length), 16);
      if (last - lines.length < through) runs.push({ key, revision, after: last - lines.length, lines });
    }
    if (entries.length < options.limit) break;
  }
  return runs;
}

const entriesIn = (run: Run, { after, limit }: StreamRange): Entry[] =>
  JSON.parse(`[${run.lines.slice(Math.max(0, after - run.after), after + limit - run.after)}]`);

/** Returns the entries that still exist, in the order of the ranges. */
export async function entriesOf(directory: Directory, ranges: readonly StreamRange[]): Promise<Entry[]> {
  const read = async (range: StreamRange): Promise<Entry[]> =>
    (await runsIn(directory, range)).flatMap((run) => entriesIn(run, range));
  const found: Entry[][] = [];
  for (let from = 0; from < ranges.length; from += SCAN_MAX)
    found.push(...(await Promise.all(ranges.slice(from, from + SCAN_MAX).map(read))));
  return found.flat();
}

/** Removes the events up to the number `through` from a run, unless another call has changed it. */
function cut(directory: Directory, run: Run, through: number, also: readonly Operation[] = []): Change {
  const kept = run.lines.slice(through - run.after);
  const write = kept.length === 0 ? directory.delete(run.key) : directory.put(run.key, kept.join('\n'));
  return change([directory.isAt(run.key, run.revision)], [write, ...also]);
}

/**
 * Returns the entries in a range of the log, and the changes that delete them. The log is changed last, so that a call
 * which was interrupted can be repeated.
 */
export async function trimming(
  directory: Directory,
  range: StreamRange,
): Promise<{ entries: Entry[]; changes: Change[] }> {
  const found = (await runsIn(directory, range)).map((run) => ({ run, entries: entriesIn(run, range) }));
  const entries = found.flatMap((each) => each.entries);
  const cutPartition = async ([partition, own]: [number, Entry[]]): Promise<Change[]> => {
    const [after, through] = [own[0]!.offset - 1, own.at(-1)!.offset];
    const runs = await runsIn(directory, { partition, after, limit: through - after });
    return runs.map((run) => cut(directory, run, through));
  };
  const inPartitions = await Promise.all([...Map.groupBy(entries, ({ partition }) => partition)].map(cutPartition));
  // After a concurrent call, an id may already belong to a new event. So these keys depend on their run's condition.
  const inLog = found.map(({ run, entries: own }) => {
    const deletions = own.flatMap(otherKeysOf).map((key) => directory.delete(key));
    return cut(directory, run, range.after + range.limit, deletions);
  });
  return { entries, changes: [...inPartitions.flat(), ...inLog] };
}

function otherKeysOf(entry: Entry): string[] {
  const keys = [keyPrefix(entry.key) + numberKey(entry.position)];
  if (entry.body === undefined) keys.push(bodyKey(entry));
  if (entry.appendId !== undefined) keys.push(`append/${entry.appendId}`);
  if (entry.isUnique) keys.push(`id/${entry.id}`);
  return keys;
}

import { WallTime } from '@quorate/patterns/base';
import { LowWaterMark, MemoryLog } from '@quorate/patterns/log';
import type { Trial } from '../trial.ts';

const ODD = [Number.NaN, Number.POSITIVE_INFINITY, -1, 0.5, 2 ** 53];

/**
 * Appends, compacts and expires records of four keys, and passes invalid numbers. The log is compared with a plain
 * list.
 */
const memoryLog: Trial = (random) => {
  const log = new MemoryLog({
    roll: { segmentBytesMax: 60 },
    retention: { retentionMs: 5_000 },
    compaction: { dirtyRatioMin: 0.2, tombstoneMs: 300, keysMax: 3 },
  });
  const written: { readonly key: string; readonly value: string | undefined; readonly at: number }[] = [];
  let [now, high, held] = [1_000, 0, Number.POSITIVE_INFINITY];
  for (let i = 0; i < 80; i++) {
    now += random(4) === 0 ? random(2_000) : random(20);
    const before = log.read(0, 1e3).map(({ offset }) => offset);
    const at = WallTime.of(now);
    const odd = ODD[random(ODD.length)]!;
    const value = random(4) === 0 ? undefined : `${i}`;
    const key = 'abcd'[random(4)]!;
    switch (random(9)) {
      case 0:
        high = Math.max(high, written.length - random(3));
        log.advance(high);
        break;
      case 1:
        log.compact(at);
        break;
      case 2:
        held = log.endOffset - random(20);
        log.hold(held);
        break;
      case 3:
        if (log.retain(at).length > 0 && log.startOffset > Math.min(high, held))
          return `retention moved the start to ${log.startOffset}, past the high-water mark or the hold at ${held}`;
        break;
      case 4: {
        // An unusual number may be rejected or accepted, but must never add or remove a record.
        const tries = [
          () => log.advance(Number.NaN),
          () => log.hold(Number.NaN),
          () => log.retain(WallTime.of(Number.NaN)),
          () => log.compact(WallTime.of(Number.NaN)),
          () => log.read(odd, 10),
          () => log.read(0, odd),
          () => log.offsetAt(WallTime.of(odd)),
          () => log.append({ key, value: undefined, timestamp: WallTime.of(Number.NaN) }, at),
          () => log.append({ key, value: undefined, timestamp: at }, WallTime.of(Number.NaN)),
        ];
        const tried = random(tries.length);
        try {
          tries[tried]!();
        } catch (error) {
          if (!(error instanceof Error) || error instanceof TypeError)
            return `an invalid number caused an unexpected error: ${error}`;
        }
        const after = log.read(0, 1e3).map(({ offset }) => offset);
        if (after.join() !== before.join() || log.endOffset !== written.length)
          return `after ${tries[tried]} (${odd}) the log has offsets ${after} of ${log.endOffset}, expected ${before} of ${written.length}`;
        break;
      }
      default:
        if (
          log.append(
            { key, value: value === undefined ? undefined : new TextEncoder().encode(value), timestamp: at },
            at,
          ) !== written.length
        )
          return `record ${written.length} was appended at the wrong offset`;
        written.push({ key, value, at: now });
    }
    const read = log.read(0, 1e3);
    for (const record of read) {
      const { key: of, value: is } = written[record.offset]!;
      if (record.offset >= high) return `record ${record.offset} is readable above the high-water mark`;
      if (record.key !== of || (record.value === undefined ? undefined : new TextDecoder().decode(record.value)) !== is)
        return `record ${record.offset} is not the one that was written`;
    }
    for (const one of 'abcd') {
      const last = written.findLastIndex((record, offset) => record.key === one && offset < high);
      if (last >= log.startOffset && written[last]!.value !== undefined && !read.some(({ offset }) => offset === last))
        return `the last value of ${one}, record ${last}, is gone`;
    }
  }
  return undefined;
};

/** Streams share segments. A segment is removable exactly when no stream needs any of its entries. */
const lowWaterMark: Trial = (random) => {
  const mark = new LowWaterMark();
  const segments: { readonly id: number; entries: { readonly stream: number; readonly index: number }[] }[] = [];
  const ends = [0, 0, 0];
  const released = [-1, -1, -1];
  for (let i = 0; i < 80; i++) {
    const stream = random(3);
    const needed = (): (typeof segments)[number]['entries'] =>
      segments[0]!.entries.filter((entry) => entry.index > released[entry.stream]!);
    switch (segments.length === 0 ? 0 : random(6)) {
      case 0:
        segments.push({ id: i, entries: [] });
        mark.opened(i);
        break;
      case 1: {
        const from = Math.max(released[stream]! + 1, ends[stream]! - random(4));
        if (from >= ends[stream]!) break;
        mark.truncated(stream, from);
        ends[stream] = from;
        for (const segment of segments)
          segment.entries = segment.entries.filter((entry) => entry.stream !== stream || entry.index < from);
        break;
      }
      case 2:
        if (ends[stream] === 0) break;
        released[stream] = Math.max(0, released[stream]!, ends[stream]! - 1 - random(3));
        mark.release(stream, released[stream]!);
        break;
      case 3: {
        const { removable } = mark;
        const mayGo = segments.length > 1 && needed().length === 0;
        if (removable !== undefined && !mayGo)
          return `segment ${removable} is removable but holds the needed entries ${JSON.stringify(needed())}`;
        if (removable === undefined && mayGo) return `segment ${segments[0]!.id} is unused but not removable`;
        if (removable === undefined) break;
        mark.removed(removable);
        segments.shift();
        break;
      }
      default: {
        const first = ends[stream]!;
        ends[stream] = first + 1 + random(3);
        mark.written(stream, first, ends[stream]! - 1);
        for (let index = first; index < ends[stream]!; index++) segments.at(-1)!.entries.push({ stream, index });
      }
    }
  }
  return undefined;
};

export const log = { 'memory log': memoryLog, 'low-water mark': lowWaterMark };

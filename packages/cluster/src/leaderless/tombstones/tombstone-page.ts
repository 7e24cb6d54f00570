/**
 * A page of tombstones: a CRDT of counters that each only grow. It is run-length encoded, because most equal their
 * neighbours.
 */
import { assert } from '@quorate/patterns/base';
import type { Crdt } from '@quorate/patterns/crdt';

export const MARKS_PER_PAGE = 256;

/** Trailing zeros are omitted. */
export type Marks = readonly number[];

export const marksType: Crdt<Marks> = {
  name: 'marks',
  code: 64,
  empty: [],
  merge: (a, b) => {
    if (b.every((mark, at) => mark <= (a[at] ?? 0))) return a;
    return Array.from({ length: Math.max(a.length, b.length) }, (_, at) => Math.max(a[at] ?? 0, b[at] ?? 0));
  },
  equals: (a, b) => a.length === b.length && a.every((mark, at) => mark === b[at]),
  write: (marks, writer) => {
    writer.uint(marks.length);
    for (let at = 0; at < marks.length;) {
      const first = at;
      while (marks[at] === marks[first]) at += 1;
      writer.uint(marks[first]!);
      writer.uint(at - first - 1);
    }
  },
  read: (reader) => {
    const marks: number[] = [];
    for (const length = reader.uint(MARKS_PER_PAGE); marks.length < length;) {
      const mark = reader.uint();
      for (let more = reader.uint(length - marks.length - 1); more >= 0; more--) marks.push(mark);
    }
    assert(marks.at(-1) !== 0, 'a page of marks must not end with 0');
    return marks;
  },
};

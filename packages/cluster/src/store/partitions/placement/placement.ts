/**
 * Which processes keep one partition. While it moves, it is written to those who keep it and to those who will, so that whoever reads from either sees what was acknowledged.
 *
 *     { owners: a b c, next: a b c }  --b is to be replaced by d-->  { owners: a b c, next: a c d }  --d has all-->  { owners: a c d, next: a c d }
 *
 * Only one owner changes at a time. Immutable; each change has the next epoch, and requests carry it: who knows a later one refuses, and says it.
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { hashKey, type PartitionEntry } from '@quorate/patterns/partitioning';

export interface Owners {
  readonly owners: readonly string[];
  /** Who keeps it once all is copied; the same as `owners` while nothing moves. */
  readonly next: readonly string[];
}

/** One of the partitions of those stores that keep each key in `replicas` processes. */
export interface Place {
  readonly replicas: number;
  readonly partition: number;
}

export function keyOf({ replicas, partition }: Place): string {
  return `${replicas}/${partition}`;
}

export function placeOf(key: string): Place {
  const [replicas, partition] = key.split('/');
  return { replicas: Number(replicas), partition: Number(partition) };
}

/** Before the name of who has made a placement that a core has committed. Greater than any name: it counts before one of the same epoch that was made without. */
export const COMMITTED = '~';

export class Placement implements Owners, PartitionEntry {
  readonly epoch: number;
  readonly by: string;
  readonly owners: readonly string[];
  readonly next: readonly string[];
  readonly isMoving: boolean;
  /** All who must hear of a write. */
  readonly writers: readonly string[];
  /** As it travels. */
  readonly bytes: Uint8Array;
  /** Tells it from others of its partition. */
  readonly mark: number;

  /** `by`: who has made it. Of two of the same epoch that of the greater name counts. */
  constructor(epoch: number, by: string, { owners, next }: Owners) {
    this.epoch = epoch;
    this.by = by;
    this.owners = owners;
    this.next = next;
    this.isMoving = !sameNames(owners, next);
    this.writers = this.isMoving ? [...new Set([...owners, ...next])] : owners;
    this.mark = hashKey(by, epoch);
    const writer = new ByteWriter(128);
    writer.uint(epoch);
    writer.text(by);
    writeNames(owners, writer);
    writeNames(next, writer);
    this.bytes = writer.take();
  }

  static read(bytes: Uint8Array): Placement {
    const reader = new ByteReader(bytes);
    const [epoch, by] = [reader.uint(), reader.text()];
    const owners = readNames(reader);
    const next = readNames(reader);
    reader.expectEnd();
    return new Placement(epoch, by, { owners, next });
  }

  get nodes(): readonly string[] {
    return this.writers;
  }

  get isCommitted(): boolean {
    return this.by.startsWith(COMMITTED);
  }

  /** Whether a write that those have is one that `copies` owners have. */
  isWritten(has: ReadonlySet<string>, copies: number): boolean {
    const count = (group: readonly string[]): number => group.filter((member) => has.has(member)).length;
    if (count(this.owners) < copies) return false;
    return !this.isMoving || count(this.next) >= Math.min(copies, this.next.length);
  }
}

export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

export function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}

function writeNames(names: readonly string[], writer: ByteWriter): void {
  writer.uint(names.length);
  for (const name of names) writer.text(name);
}

function readNames(reader: ByteReader): string[] {
  return Array.from({ length: reader.count() }, () => reader.text());
}

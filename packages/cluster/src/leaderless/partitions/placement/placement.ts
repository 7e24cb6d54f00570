/**
 * The owners of one partition. During a move, writes go to both the current and the next owners, so a read from either
 * set sees every acknowledged write. Replacing b by d takes two steps:
 *
 * 1. `{ owners: a b c, next: a c d }`
 * 2. `{ owners: a c d, next: a c d }`, once d has all the data.
 *
 * Only one owner changes at a time, and each change increments the epoch. Requests carry the placement, and a node that
 * knows a newer one returns that instead of serving them.
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { hashKey, type PartitionEntry } from '@quorate/patterns/partitioning';

export interface Owners {
  readonly owners: readonly string[];
  /** The owners after the current move. Equal to `owners` if there is none. */
  readonly next: readonly string[];
}

/** Identifies a partition. Stores with the same `replicas` share one set of partitions. */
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

/**
 * Prefix of the author of a placement that a core has committed. It sorts after every address, so such a placement
 * beats an uncommitted one of the same epoch.
 */
export const COMMITTED = '~';

export class Placement implements Owners, PartitionEntry {
  readonly epoch: number;
  readonly by: string;
  readonly owners: readonly string[];
  readonly next: readonly string[];
  readonly isMoving: boolean;
  /** The nodes that must receive each write: the current and the next owners. */
  readonly writers: readonly string[];
  /** The wire encoding. */
  readonly bytes: Uint8Array;
  /** A hash that distinguishes this placement from others of its partition. */
  readonly mark: number;

  /** `by` is the author. Of two placements with the same epoch, the one with the greater author wins. */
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

  /**
   * Limits a quorum to the number of owners, which is below `replicas` after the others have handed their data over. A
   * quorum of all owners overlaps every other quorum.
   */
  quorumOf(size: number): number {
    return Math.min(size, this.owners.length);
  }

  /** Whether the nodes in `has` form a write quorum of `copies`, among both the current and the next owners. */
  isWritten(has: ReadonlySet<string>, copies: number): boolean {
    const count = (group: readonly string[]): number => group.filter((member) => has.has(member)).length;
    if (count(this.owners) < this.quorumOf(copies)) return false;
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

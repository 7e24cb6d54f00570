/** A serialisable snapshot of the CRDT simulation, for the page to draw. */
import { partitionOf } from '@quorate/patterns/partitioning';
import type { PartitionOwners } from '../../parts/partitions.tsx';

/** The simulation stops at multiples of this to take a snapshot and to apply actions. */
export const STEP_MS = 50;

export interface SeenProcess {
  readonly name: string;
  readonly state: 'running' | 'paused' | 'down';
  /** Whether the process is on the isolated side of the partition. */
  readonly isCutOff: boolean;
  /** The processes that this one suspects of failure. */
  readonly suspects: readonly string[];
  /** The processes that this one has declared dead. */
  readonly declaredDead: readonly string[];
  /** The local copy of the cart, or undefined if the process does not store it. */
  readonly cart: readonly string[] | undefined;
  /** The local copy of the colour. Concurrent writes yield several values, latest first. */
  readonly colour: readonly string[] | undefined;
}

export interface LogLine {
  readonly atMs: number;
  readonly text: string;
  readonly look: 'plain' | 'good' | 'bad';
}

/** The state at one time. A frame is produced only when something has changed. */
export interface Frame {
  readonly atMs: number;
  readonly processes: readonly SeenProcess[];
  /** The owners of each partition. Empty if every process stores all data. */
  readonly parts: readonly PartitionOwners[];
}

/** The only key, used in both stores. */
export const KEY = 'ann';
/** The partition of `KEY`. */
export const KEY_PARTITION: number = partitionOf(KEY, 128);

/** Whether a process holds the key as a hint, without being one of its replicas. */
export function holdsHint({ parts }: Frame, { name, cart, colour }: SeenProcess): boolean {
  const part = parts[KEY_PARTITION];
  return (cart ?? colour) !== undefined && part !== undefined && ![...part.owners, ...part.next].includes(name);
}

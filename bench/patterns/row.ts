/**
 * Types of benchmark rows. A row compares several implementations (sides) doing the same work. The first is Quorate.
 */

/** Marks a peer that is not written in JavaScript, whose speed is therefore not directly comparable. */
export type PeerKind = 'WebAssembly' | 'native';

export interface PeerName {
  readonly name: string;
  readonly kind?: PeerKind;
}

/** A row that measures CPU time per operation. */
export interface TimedRow {
  readonly measures: 'time';
  readonly label: string;
  /** Operations in one `run`. */
  readonly ops: number;
  /** The target for the peer's cost divided by ours. Default: 2. */
  readonly target?: number;
  readonly sides: readonly TimedSide[];
  /**
   * Checks the sides' results once, before timing, and throws if one is wrong. Use it when results legitimately differ,
   * as random IDs do. By default, every side's first `run` must return the same result as ours.
   */
  readonly verify?: () => void | Promise<void>;
}

export interface TimedSide extends PeerName {
  /** Performs all operations. The result should depend on each of them, so that none can be optimised away. */
  readonly run: () => unknown;
}

/** A row that measures retained memory, in a separate process for each side. */
export interface MemoryRow {
  readonly measures: 'memory';
  readonly label: string;
  readonly target?: number;
  readonly sides: readonly MemorySide[];
}

export interface MemorySide extends PeerName {
  /** Builds the object whose retained memory is measured. */
  readonly hold: () => unknown;
  /** How many instances `hold` builds. Use several if one is small compared with heap noise. Default: 1. */
  readonly copies?: number;
}

/** A row that measures encoded size in bytes. */
export interface BytesRow {
  readonly measures: 'bytes';
  readonly label: string;
  readonly target?: number;
  readonly sides: readonly EncodedSide[];
}

export interface EncodedSide extends PeerName {
  readonly bytes: () => number | Promise<number>;
}

export type Row = TimedRow | MemoryRow | BytesRow;

/** The rows of one group. They are built lazily, so that only one row's data is in memory at a time. */
export type Rows = readonly (() => Row | Promise<Row>)[];

export const TARGET = 2;

/** The samples of one side: nanoseconds per operation for each round, or a single size in bytes. */
export interface Result extends PeerName {
  readonly samples: readonly number[];
}

export interface RowResult {
  readonly label: string;
  readonly measures: Row['measures'];
  readonly target: number;
  readonly results: readonly Result[];
}

/** The time spent on warm-up and measurement. See `measure.ts`. */
export interface Effort {
  readonly warmUpMs: number;
  readonly rounds: number;
  readonly roundMs: number;
}

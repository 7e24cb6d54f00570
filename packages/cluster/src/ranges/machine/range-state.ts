import { binary, type Codec, list, oneOf, optional, struct, uint } from '../protocol/codec.ts';
import { type Decision, type Ledger, ledgerCodec, type Version } from '../protocol/commands.ts';
import { boundsCodec, type Span, spanCodec } from '../protocol/spans.ts';
import { attemptCodec, mutationCodec } from '../protocol/transactions.ts';
import { type Lock, LockTable } from './lock-table.ts';
import { Outcomes } from './outcomes.ts';
import type { VersionStore } from './version-store.ts';

/** A span that this range is handing over. See `transfers.ts` for the phases. */
export interface Export {
  readonly transfer: number;
  readonly span: Span;
  readonly phase: 'copying' | 'draining' | 'frozen';
}

/** A range's replicated state, apart from its keys. */
export interface RangeMetadata {
  readonly appliedIndex: number;
  readonly span: Span;
  readonly lastTransfer: number;
  readonly exporting: Export | undefined;
  readonly ledger: Ledger;
  readonly locks: readonly Lock[];
}

/** Tells the leader about changes as they are applied. It must not change the state. */
export interface RangeObserver {
  written(key: string, version: Version): void;
  unlocked(lock: Lock): void;
  decided(decision: Decision): void;
  /** The range has gained or lost keys. */
  resized(): void;
}

/** The replicated state of one range. */
export class RangeState {
  /** The last log entry that this state includes. It can be ahead of the snapshot that carries it. */
  appliedIndex = 0;
  /** The keys that the range owns. */
  span: Span;
  /** Invariant: every commit in `span` up to this timestamp is applied, or holds its locks. */
  safeTime = 0;
  /** Snapshots before this timestamp may lack versions, and are refused. */
  horizon = 0;
  /** The last transfer that the range has finished, as source or destination. */
  lastTransfer = 0;
  exporting: Export | undefined;
  readonly versions: VersionStore;
  readonly locks: LockTable = new LockTable();
  readonly outcomes: Outcomes = new Outcomes();
  /** Not replicated. */
  observer: RangeObserver | undefined;

  constructor(span: Span, versions: VersionStore) {
    this.span = span;
    this.versions = versions;
  }

  static restored(metadata: RangeMetadata, versions: VersionStore): RangeState {
    const state = new RangeState(metadata.span, versions);
    state.appliedIndex = metadata.appliedIndex;
    state.lastTransfer = metadata.lastTransfer;
    state.exporting = metadata.exporting;
    state.inherit(metadata.ledger);
    for (const lock of metadata.locks) state.locks.add(lock);
    return state;
  }

  get metadata(): RangeMetadata {
    const { appliedIndex, span, lastTransfer, exporting, ledger } = this;
    return { appliedIndex, span, lastTransfer, exporting, ledger, locks: [...this.locks.all()] };
  }

  get ledger(): Ledger {
    return { safeTime: this.safeTime, horizon: this.horizon, ...this.outcomes.save() };
  }

  inherit(ledger: Ledger): void {
    this.safeTime = Math.max(this.safeTime, ledger.safeTime);
    this.horizon = Math.max(this.horizon, ledger.horizon);
    this.outcomes.merge(ledger);
  }

  write(key: string, version: Version): void {
    // An export copies versions one by one. If a deletion were discarded meanwhile, the copy could revive the key.
    this.versions.add(key, version, this.exporting === undefined ? this.horizon : 0);
    this.observer?.written(key, version);
  }
}

export const metadataCodec: Codec<RangeMetadata> = struct<RangeMetadata>({
  appliedIndex: uint,
  span: boundsCodec,
  lastTransfer: uint,
  exporting: optional(
    struct<Export>({ transfer: uint, span: boundsCodec, phase: oneOf('copying', 'draining', 'frozen') }),
  ),
  ledger: ledgerCodec,
  locks: list(
    struct<Lock>({
      id: attemptCodec,
      anchor: binary,
      lockedAt: uint,
      reads: list(spanCodec),
      writes: list(mutationCodec),
    }),
  ),
});

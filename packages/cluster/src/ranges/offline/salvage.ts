/**
 * Makes one set of keys from the replicas of one member, after the others are lost.
 *
 * Each replica ends at another moment. So two of them can claim the same keys, or none, if a transfer was under way,
 * and a transaction can have reached only some of them.
 */
import type { Lock } from '../machine/lock-table.ts';
import { resolve } from '../machine/two-phase-commit.ts';
import { visibleAt } from '../machine/version-store.ts';
import { DELETED, type KeyVersion, type Version } from '../protocol/commands.ts';
import { containsKey, hexOf, isEmptySpan, KEY_END, type Span } from '../protocol/spans.ts';
import { compareStamps, nameOf, type Stamp, TICKS_PER_MS, versionstampOf } from '../protocol/transactions.ts';
import type { SurvivingRange } from './surviving-replicas.ts';

const LISTED_KEYS_MAX = 10_000;

/** What a recovery found of the keys from `start` up to `end`. */
export interface RecoveredSpan {
  /** The first key, encoded, in hexadecimal. Empty for the first span. */
  readonly start: string;
  /** The first key of the next span. Absent for the last. */
  readonly end?: string | undefined;
  /**
   * `kept`: the member had an intact replica, which may lack the latest writes. `incomplete`: its replica was damaged
   * or being copied, so older keys may be missing too. `lost`: it had none.
   */
  readonly state: 'kept' | 'incomplete' | 'lost';
  /** The time of the last commit that the replica had, in milliseconds since 1970. Absent if it had none. */
  readonly lastCommitAtMs?: number | undefined;
}

/** What a recovery made of the transactional key-value store. */
export interface RangesRecovery {
  /** The number of keys that were kept. */
  readonly keys: number;
  /** All keys, divided by what became of them, in key order. */
  readonly spans: readonly RecoveredSpan[];
  /** The number of prepared transactions that were finished, because their commit had survived. */
  readonly finished: number;
  /** The number of prepared transactions that were aborted. */
  readonly aborted: number;
  /** Keys of transactions that may now be applied only in part, encoded, in hexadecimal. At most 10,000. */
  readonly inconsistentKeys: readonly string[];
  /** Why some of the member's files could not be read. */
  readonly unreadable: readonly string[];
}

interface Piece extends Span {
  /** The replica that owned the keys last, if one did. */
  readonly owner: SurvivingRange | undefined;
  /** Where the keys are taken from: the owner, or else whatever a transfer has left. */
  readonly sources: readonly SurvivingRange[];
}

export class Salvage {
  readonly #ranges: readonly SurvivingRange[];
  readonly #pieces: readonly Piece[];
  readonly #finished = new Set<string>();
  readonly #aborted = new Set<string>();
  readonly #inconsistent = new Set<string>();
  /** The versionstamps of commits of which a part is missing. */
  readonly #partial = new Set<string>();

  /** Finishes or aborts the prepared transactions, in memory. */
  constructor(ranges: readonly SurvivingRange[]) {
    this.#ranges = ranges;
    this.#pieces = piecesOf(ranges);
    this.#findPartialCommits();
    for (const range of ranges) for (const lock of [...range.state.locks.all()]) this.#resolve(range, lock);
  }

  /** No surviving replica has seen a later timestamp, in milliseconds. */
  get boundMs(): number {
    return Math.floor(Math.max(0, ...this.#ranges.map(({ state }) => state.safeTime)) / TICKS_PER_MS) + 1;
  }

  /** Yields the current version of each key, in key order. */
  async *pages(): AsyncGenerator<readonly KeyVersion[], void> {
    for (const piece of this.#pieces) {
      for (const page of piece.owner === undefined ? [mergedKeysOf(piece)] : pagesOf(piece.owner, piece)) {
        if (this.#partial.size > 0)
          for (const { key, version } of page) if (this.#partial.has(versionstampOf(version))) this.#suspect(key);
        yield page;
      }
    }
  }

  /** Complete once `pages` has been read. */
  get report(): Omit<RangesRecovery, 'keys' | 'unreadable'> {
    const spans = this.#pieces.map(({ start, end, owner, sources }): RecoveredSpan => {
      const safeTime = owner?.state.safeTime ?? 0;
      return {
        start: hexOf(start),
        end: end === KEY_END ? undefined : hexOf(end),
        state: sources.length === 0 ? 'lost' : owner?.isDamaged === false ? 'kept' : 'incomplete',
        lastCommitAtMs: safeTime === 0 ? undefined : Math.floor(safeTime / TICKS_PER_MS),
      };
    });
    const inconsistentKeys = [...this.#inconsistent].sort().map(hexOf);
    return { spans, finished: this.#finished.size, aborted: this.#aborted.size, inconsistentKeys };
  }

  #ownerOf(key: string): SurvivingRange | undefined {
    return this.#pieces.find((piece) => containsKey(piece, key))!.owner;
  }

  /** Finds the commits that a participant's replica had neither prepared nor applied. */
  #findPartialCommits(): void {
    for (const { id, stamp, participants } of this.#ranges.flatMap(({ state }) => [
      ...state.outcomes.decisions.values(),
    ])) {
      for (const key of participants) {
        const state = this.#ownerOf(key)?.state;
        if (state !== undefined && (state.safeTime >= stamp.timestamp || state.locks.of(id) !== undefined)) continue;
        this.#partial.add(versionstampOf(stamp));
        this.#suspect(key);
      }
    }
  }

  #resolve(range: SurvivingRange, { id, reads, writes }: Lock): void {
    const key = (writes[0] ?? reads[0])!.start;
    if (this.#ownerOf(key) !== range) return;
    // An outcome moves with its home's keys, so any replica may have it.
    const outcomes = this.#ranges.map(({ state }) => state.outcomes.of(id));
    const stamp = outcomes.find((outcome): outcome is Stamp => typeof outcome === 'object');
    resolve(range.state, { kind: 'resolve', id, key, stamp });
    (stamp === undefined ? this.#aborted : this.#finished).add(nameOf(id));
    // Without a recorded abort, the lost members may have committed it, and another part may have been applied.
    if (stamp === undefined && !outcomes.includes('aborted')) for (const { start } of writes) this.#suspect(start);
  }

  #suspect(key: string): void {
    if (this.#inconsistent.size < LISTED_KEYS_MAX) this.#inconsistent.add(key);
  }
}

/** Divides all keys among the replicas. Transfer ids increase, so the highest one marks the latest claim. */
function piecesOf(ranges: readonly SurvivingRange[]): readonly Piece[] {
  const claims = ranges
    .flatMap((range) => {
      const { span, lastTransfer, exporting } = range.state;
      const owned = { span, rank: lastTransfer, owner: range as SurvivingRange | undefined };
      if (exporting?.phase !== 'frozen') return [owned];
      // The source has given the span up, and may have begun to delete it. The destination outranks this if it owns it.
      return [owned, { span: exporting.span, rank: exporting.transfer - 0.5, owner: undefined }];
    })
    .filter(({ span }) => !isEmptySpan(span))
    .sort((a, b) => b.rank - a.rank);
  const bounds = [...new Set(['', KEY_END, ...claims.flatMap(({ span }) => [span.start, span.end])])].sort();
  const pieces: Piece[] = [];
  for (const [i, end] of bounds.slice(1).entries()) {
    const span = { start: bounds[i]!, end };
    const owner = claims.find((claim) => containsKey(claim.span, span.start))?.owner;
    const sources = owner === undefined ? ranges.filter((range) => hasKeysIn(range, span)) : [owner];
    if (owner !== undefined && pieces.at(-1)?.owner === owner) span.start = pieces.pop()!.start;
    pieces.push({ ...span, owner, sources });
  }
  return pieces;
}

function hasKeysIn({ state }: SurvivingRange, span: Span): boolean {
  let hasKeys = false;
  state.versions.scan(span, false, () => {
    hasKeys = true;
    return false;
  });
  return hasKeys;
}

function* pagesOf({ state }: SurvivingRange, { start, end }: Span): Generator<readonly KeyVersion[], void> {
  for (let next = start; next < end;) {
    const page: KeyVersion[] = [];
    next = state.versions.page({ start: next, end }, (key, chain) => {
      const version = visibleAt(chain, Number.POSITIVE_INFINITY);
      if (version !== undefined) page.push({ key, version });
    });
    yield page;
  }
}

function mergedKeysOf(piece: Piece): readonly KeyVersion[] {
  const newest = new Map<string, Version>();
  for (const { state } of piece.sources) {
    state.versions.scan(piece, false, (key, chain) => {
      const [known, version] = [newest.get(key), chain.at(-1)!];
      if (known === undefined || compareStamps(known, version) < 0) newest.set(key, version);
      return true;
    });
  }
  return [...newest.keys()]
    .sort()
    .map((key) => ({ key, version: newest.get(key)! }))
    .filter(({ version }) => version.encoding !== DELETED);
}

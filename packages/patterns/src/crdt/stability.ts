/**
 * Causal stability: finds the latest state that every replica has merged, and with which no future update can be
 * concurrent. Tombstones in that state can be garbage-collected. Baquero, Almeida, Shoker, "Making Operation-Based
 * CRDTs Operation-Based", DAIS 2014, section 5.
 *
 * Each replica counts its updates in a version vector and reports that vector to the others. A snapshot is stable when
 * every replica has reported at least the snapshot's version, *and* this replica has received all updates covered by
 * those reports. Any update still in flight was then made after the snapshot.
 *
 * An unresponsive replica blocks garbage collection, because it may still edit what the others would discard. Remove it
 * from `replicas` only if its updates will never be accepted again.
 *
 * Pure. Above `snapshotsMax` (default 64), every second snapshot is dropped, which only delays collection.
 */
import { assert } from '../base/index.ts';
import type { VectorClock } from '../time/index.ts';

export type StabilityInput<S> =
  /** This replica has reached `state`, whose version vector is `version`. */
  | { readonly kind: 'advanced'; readonly version: VectorClock; readonly state: S }
  /** Another replica has reported its version vector. */
  | { readonly kind: 'heard'; readonly from: string; readonly version: VectorClock }
  /** Sets the complete list of other replicas. */
  | { readonly kind: 'replicas'; readonly others: Iterable<string> };

export interface StabilityEffect<S> {
  readonly kind: 'stable';
  readonly version: VectorClock;
  readonly state: S;
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/tombstones/tombstones.ts.
 */
export class StabilityTracker<S> {
  readonly #snapshotsMax: number;
  /**
   * Per replica: the latest version it reported, and the latest reported version that this replica has caught up with.
   */
  #others = new Map<string, { said: VectorClock | undefined; counts: VectorClock | undefined }>();
  /** Oldest first. */
  #snapshots: { readonly version: VectorClock; readonly state: S }[] = [];
  #version: VectorClock | undefined;

  constructor(options: { readonly others: Iterable<string>; readonly snapshotsMax?: number }) {
    this.#snapshotsMax = options.snapshotsMax ?? 64;
    assert(this.#snapshotsMax >= 2, 'snapshotsMax must be at least 2');
    this.#replicas(options.others);
  }

  /** The number of snapshots that are not yet stable. */
  get size(): number {
    return this.#snapshots.length;
  }

  step(input: StabilityInput<S>, out: StabilityEffect<S>[]): void {
    switch (input.kind) {
      case 'advanced':
        this.#advanced(input.version, input.state);
        break;
      case 'heard':
        this.#heard(input.from, input.version);
        break;
      case 'replicas':
        this.#replicas(input.others);
    }
    this.#settle(out);
  }

  #advanced(version: VectorClock, state: S): void {
    this.#version = version;
    this.#snapshots.push({ version, state });
    if (this.#snapshots.length > this.#snapshotsMax)
      this.#snapshots = this.#snapshots.filter((_, at) => at === this.#snapshots.length - 1 || at % 2 === 0);
  }

  #heard(from: string, version: VectorClock): void {
    const other = this.#others.get(from);
    if (other !== undefined) other.said = other.said?.merge(version) ?? version;
  }

  #replicas(others: Iterable<string>): void {
    const before = this.#others;
    this.#others = new Map(
      [...others].map((name) => [name, before.get(name) ?? { said: undefined, counts: undefined }]),
    );
  }

  #settle(out: StabilityEffect<S>[]): void {
    for (const other of this.#others.values())
      if (other.said !== undefined && this.#version?.descends(other.said) === true) other.counts = other.said;
    let stable = -1;
    for (const [at, { version }] of this.#snapshots.entries()) if (this.#everybodyHas(version)) stable = at;
    if (stable < 0) return;
    const { version, state } = this.#snapshots[stable]!;
    this.#snapshots = this.#snapshots.slice(stable + 1);
    out.push({ kind: 'stable', version, state });
  }

  #everybodyHas(version: VectorClock): boolean {
    for (const { counts } of this.#others.values()) if (counts?.descends(version) !== true) return false;
    return true;
  }
}

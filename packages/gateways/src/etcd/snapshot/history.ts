import type { StateView, VersionView } from '@quorate/cluster/core';

/** A version and its sub-revision (`place`), the index among the changes of its revision. The object is reused. */
export interface Placed {
  version: VersionView;
  place: number;
}

/** The number of versions sorted in one step, which takes about a millisecond. */
const RUN_LENGTH = 4096;

/**
 * Lists the versions that etcd would store for the same history, in its order: by revision. Up to the compact revision,
 * only the versions that are current at `keptAt` are included.
 *
 * The core stores those old versions by key, so they are first collected and sorted, which costs 8 bytes each. Where
 * the original sub-revisions are no longer known, they are numbered from 0.
 */
export class History {
  readonly #view: StateView;
  /** Runs of versions, each sorted by revision and sub-revision. */
  readonly #runs: VersionView[][] = [];
  /**
   * The retained versions of the compact revision itself. They are emitted from `changes`, which has their
   * sub-revisions.
   */
  readonly #kept = new Set<VersionView>();

  /** Orders versions. Those with unknown sub-revisions compare equal within a revision, so they stay in key order. */
  readonly #order: (a: VersionView, b: VersionView) => number;

  private constructor(view: StateView) {
    this.#view = view;
    const { placesFrom } = view;
    this.#order = (a, b) => a.revision - b.revision || (a.revision < placesFrom ? 0 : a.place - b.place);
  }

  /** Collects and sorts the old versions. Yields periodically so that the caller can let other work run. */
  static *gather(view: StateView, keptAt: number = view.compactRevision): Generator<undefined, History> {
    const history = new History(view);
    if (view.compactRevision < 0) return history;
    const isAnyLeft = yield* history.#gather(keptAt);
    // If no key exists at `keptAt`, etcd hashes every version that survived compaction, so collect those instead.
    if (!isAnyLeft) yield* history.#gather(view.compactRevision);
    return history;
  }

  /** Collects the versions that are current at `keptAt`, and returns whether there were any. */
  *#gather(keptAt: number): Generator<undefined, boolean> {
    const { compactRevision } = this.#view;
    let isAnyLeft = false;
    let run: VersionView[] = [];
    let scanned = 0;
    for (const version of this.#view.inForce(keptAt)) {
      scanned += 1;
      if (version === undefined || scanned % RUN_LENGTH === 0) yield undefined;
      isAnyLeft ||= version !== undefined;
      if (version === undefined || version.revision > compactRevision) continue;
      if (version.revision === compactRevision) this.#kept.add(version);
      else run.push(version);
      if (run.length < RUN_LENGTH) continue;
      this.#runs.push(run.sort(this.#order));
      run = [];
    }
    if (run.length > 0) this.#runs.push(run.sort(this.#order));
    return isAnyLeft;
  }

  /** Yields all versions up to `revision`. The yielded object is valid only until the next is requested. */
  *versions(revision: number = this.#view.revision): Generator<Placed, void> {
    const { compactRevision, placesFrom } = this.#view;
    const placed: Placed = { version: NONE, place: 0 };
    let last = -1;
    const next = (version: VersionView): Placed => {
      const counted = version.revision === last ? placed.place + 1 : 0;
      placed.place = version.revision < placesFrom ? counted : version.place;
      placed.version = version;
      last = version.revision;
      return placed;
    };
    for (const version of merged(this.#runs, this.#order)) yield next(version);
    for (const version of this.#view.changes()) {
      if (version.revision > revision) return;
      next(version);
      if (version.revision > compactRevision || this.#kept.has(version)) yield placed;
    }
  }
}

const NONE: VersionView = {
  ...{ revision: 0, createRevision: 0, version: 0, lease: 0, keyBytes: 0, valueBytes: 0, place: 0 },
  copyKey() {},
  copyValue() {},
};

/** Merges sorted runs. The merge is stable: equal versions keep the order of their runs. */
function* merged(
  runs: readonly VersionView[][],
  compare: (a: VersionView, b: VersionView) => number,
): Generator<VersionView, void> {
  const places = runs.map(() => 0);
  // A min-heap of run indexes, ordered by each run's next version.
  const heap = runs.map((_, i) => i);
  const isBefore = (a: number, b: number): boolean => {
    const order = compare(runs[a]![places[a]!]!, runs[b]![places[b]!]!);
    return order < 0 || (order === 0 && a < b);
  };
  const sink = (from: number): void => {
    const run = heap[from]!;
    let at = from;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child += 1;
      if (!isBefore(heap[child]!, run)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = run;
  };
  for (let i = (heap.length >> 1) - 1; i >= 0; i--) sink(i);
  while (heap.length > 0) {
    const run = heap[0]!;
    yield runs[run]![places[run]!]!;
    places[run]! += 1;
    if (places[run]! === runs[run]!.length) {
      const last = heap.pop()!;
      if (heap.length === 0) return;
      heap[0] = last;
    }
    sink(0);
  }
}

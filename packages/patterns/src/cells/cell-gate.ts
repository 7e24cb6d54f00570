/**
 * Admission control for one cell: accepts a request or redirects it, like MOVED and ASK in Redis Cluster. A cell serves
 * a unit only while it holds a durable ownership record, so two cells never serve the same unit, even with stale
 * routers. `Migration` coordinates the moves.
 *
 *     (none) ── receive ──> receiving ── activate ──> owned ── fence ──> fencing ──(requests drained)──> fenced
 *       ^                      │ discard                ^                   │                              │
 *       ├──────────────────────┘                        └───── unfence ─────┴────────── unfence ───────────┤
 *       └──── clean ──── moved <──────────────────────────────────────────────────── forward ──────────────┘
 *
 * Each command carries its move number. Moves within a bucket run one at a time with increasing numbers, so late
 * commands are recognised and ignored. Every command may be resent until it is confirmed.
 *
 * A copy overwrites local data, so it must never finish after the cell starts serving. A bucket therefore runs one copy
 * at a time, starts none after catching up, and waits for an abandoned copy to end.
 *
 * A request is admitted only if its routing table is at least as new as the unit's arrival. This forces a router to
 * refresh if it knows a bucket's new cell but not a key that was pinned elsewhere earlier. Pure. O(1), plus the
 * bucket's moving keys.
 */
import { assert, textKey } from '../base/index.ts';
import { partitionOf } from '../partitioning/fixed-partitions.ts';
import type { Admission, BucketRecord, CellRequest, GateEffect, GateInput, UnitRecord } from './cell-gate-types.ts';
import { bucketOfUnit, bucketUnit, type CellTable, keyOf, keyUnit, type Unit } from './cell-table.ts';
import type { CellCommand, CellConfirmationKind } from './migration-types.ts';

interface Bucket {
  over: number;
  own: UnitRecord | undefined;
  readonly keys: Map<string, UnitRecord>;
  /** The most recent copy. Not persisted, because a restart aborts any copy in progress. */
  copy: { readonly unit: Unit; readonly move: number; readonly isDone: boolean } | undefined;
}

type Copied = GateInput & { kind: 'received' | 'caught-up' | 'copy-failed' };

/** The confirmation for each command. */
const CONFIRMATIONS: Readonly<Record<CellCommand['kind'], CellConfirmationKind>> = {
  receive: 'received',
  fence: 'fenced',
  'catch-up': 'caught-up',
  activate: 'activated',
  forward: 'forwarded',
  clean: 'cleaned',
  unfence: 'unfenced',
  discard: 'discarded',
  merge: 'merged',
};

/** Accepts or redirects a cell's requests, and executes migration commands. */
export class CellGate {
  readonly #count: number;
  /** The buckets that this cell has records for. */
  readonly #buckets = new Map<number, Bucket>();
  /** Counts of admitted requests in flight, by unit and by key. Not persisted. */
  readonly #inFlight = new Map<string, number>();

  /** `records` are the persisted bucket records. */
  constructor(bucketCount: number, records: Iterable<readonly [bucket: number, record: BucketRecord]> = []) {
    this.#count = bucketCount;
    for (const [bucket, { over, own, keys }] of records)
      this.#buckets.set(bucket, { over, own, keys: new Map(keys), copy: undefined });
  }

  /** Creates the gate for a cell from the initial table. Persist its `records` before admitting requests. */
  static first(cell: string, table: CellTable): CellGate {
    const records: [number, BucketRecord][] = [];
    for (let bucket = 0; bucket < table.bucketCount; bucket++) {
      const home = table.homeOfUnit(bucketUnit(bucket));
      const own: UnitRecord = { kind: 'owned', move: 0, since: home.since };
      if (home.cell === cell) records.push([bucket, { over: 0, own, keys: [] }]);
    }
    return new CellGate(table.bucketCount, records);
  }

  get records(): [bucket: number, record: BucketRecord][] {
    return [...this.#buckets].map(([bucket, state]) => [bucket, recordOf(state)]);
  }

  /** Accepts or redirects a request. An accepted request is in flight until `finished` is reported. */
  admit({ key, epoch, asking }: CellRequest): Admission {
    const number = partitionOf(key, this.#count);
    const bucket = this.#buckets.get(number);
    const pinned = bucket?.keys.get(textKey(key));
    const record = pinned ?? bucket?.own;
    switch (record?.kind) {
      case undefined:
        return { kind: 'not-here' };
      case 'owned': {
        // The negated comparison also rejects a missing epoch.
        if (!(epoch >= record.since) && asking !== record.move) return { kind: 'stale-table', epoch: record.since };
        const unit = pinned === undefined ? bucketUnit(number) : keyUnit(key);
        this.#countInFlight(unit, key, 1);
        return { kind: 'accept', unit };
      }
      case 'fencing':
      case 'fenced':
        // The target cell skips the epoch check for an `ask` redirect, so it must be made here.
        if (!(epoch >= record.owned.since)) return { kind: 'stale-table', epoch: record.owned.since };
        return { kind: 'ask', to: record.to, move: record.move };
      case 'receiving':
        return { kind: 'try-later' };
      case 'moved':
        return { kind: 'moved', to: record.to, epoch: record.epoch };
    }
  }

  step(input: GateInput, out: GateEffect[]): void {
    const number = bucketOfUnit(input.unit, this.#count);
    if (!(number < this.#count))
      throw new RangeError(`there is no bucket ${input.unit}: the table has ${this.#count} buckets`);
    const bucket = this.#buckets.get(number) ?? { over: 0, own: undefined, keys: new Map(), copy: undefined };
    this.#buckets.set(number, bucket);
    if (input.kind === 'finished') {
      this.#countInFlight(input.unit, input.key, -1);
      this.#drained(number, bucket, bucketUnit(number), out);
      this.#drained(number, bucket, keyUnit(input.key), out);
    } else if (input.kind === 'received' || input.kind === 'caught-up' || input.kind === 'copy-failed')
      this.#copied(number, bucket, input, out);
    else if (input.move > bucket.over) this.#command(number, bucket, input, out);
    // The move has finished here. Confirm a repeated final command, whose confirmation was lost, and ignore the others.
    else if (FINAL_COMMANDS.includes(input.kind)) confirm(CONFIRMATIONS[input.kind], input.unit, input.move, out);
  }

  #command(number: number, bucket: Bucket, command: CellCommand, out: GateEffect[]): void {
    const { unit, move } = command;
    const record = get(bucket, unit);
    switch (command.kind) {
      case 'receive':
        if (record === undefined) this.#set(number, bucket, unit, { kind: 'receiving', move, from: command.from }, out);
        if (record === undefined || (record.kind === 'receiving' && record.move === move))
          this.#copy(bucket, command, command.from, record?.hasAll === true, out);
        return;
      case 'catch-up':
        if (record?.kind === 'receiving' && record.move === move)
          this.#copy(bucket, command, record.from, record.hasAll === true, out);
        return;
      case 'fence':
        return this.#fence(number, bucket, command, out);
      case 'forward':
        return this.#forward(number, bucket, command, out);
      case 'activate':
        if (record?.kind !== 'receiving' || record.move !== move) return;
        bucket.over = move;
        this.#set(number, bucket, unit, { kind: 'owned', move, since: command.epoch }, out);
        return confirm('activated', unit, move, out);
      case 'clean':
      case 'discard':
      case 'unfence':
      case 'merge':
        return this.#end(number, bucket, command, out);
    }
  }

  /** Starts a copy unless one is in progress. If it has already completed, confirms it again. */
  #copy(
    bucket: Bucket,
    { kind, unit, move }: CellCommand & { kind: 'receive' | 'catch-up' },
    from: string,
    hasAll: boolean,
    out: GateEffect[],
  ): void {
    const { copy } = bucket;
    if (copy?.isDone === false) return;
    if (hasAll || (kind === 'receive' && copy?.unit === unit && copy.move === move))
      return confirm(CONFIRMATIONS[kind], unit, move, out);
    bucket.copy = { unit, move, isDone: false };
    out.push({ kind: kind === 'receive' ? 'copy' : 'catch-up', unit, move, from });
  }

  /** Handles the end of a copy. After `copy-failed`, the next command starts another. */
  #copied(number: number, bucket: Bucket, { kind, unit, move }: Copied, out: GateEffect[]): void {
    const { copy } = bucket;
    const wasInProgress = copy?.unit === unit && copy.move === move && !copy.isDone;
    if (wasInProgress) bucket.copy = kind === 'copy-failed' ? undefined : { unit, move, isDone: true };
    const record = get(bucket, unit);
    if (record?.kind === 'receiving' && record.move === move) {
      if (kind === 'copy-failed') return;
      // Persist this, so that after a restart a late command cannot overwrite data that is about to be served.
      if (kind === 'caught-up' && record.hasAll !== true)
        this.#set(number, bucket, unit, { ...record, hasAll: true }, out);
      confirm(kind, unit, move, out);
    } else if (wasInProgress && (record === undefined || record.kind === 'receiving')) {
      // The move was rolled back during the copy. Delete the data that arrived after the rollback.
      out.push({ kind: 'delete', unit });
    }
  }

  #fence(number: number, bucket: Bucket, command: CellCommand & { kind: 'fence' }, out: GateEffect[]): void {
    const { unit, move, to } = command;
    const record = get(bucket, unit);
    const owned = record ?? (keyOf(unit) === undefined ? undefined : bucket.own);
    if (owned?.kind === 'owned') {
      const { move: before, since } = owned;
      const fencing: UnitRecord = {
        ...{ kind: 'fencing', move, to },
        owned: { move: before, since },
        wasPinned: record !== undefined,
      };
      this.#set(number, bucket, unit, fencing, out);
    } else if (record?.kind === 'fenced' && record.move === move) return confirm('fenced', unit, move, out);
    this.#drained(number, bucket, unit, out);
  }

  /** Completes the fence once all admitted requests have finished. The unit's data is then frozen. */
  #drained(number: number, bucket: Bucket, unit: Unit, out: GateEffect[]): void {
    const record = get(bucket, unit);
    if (record?.kind !== 'fencing' || (this.#inFlight.get(unit) ?? 0) > 0) return;
    this.#set(number, bucket, unit, { ...record, kind: 'fenced' }, out);
    confirm('fenced', unit, record.move, out);
  }

  #forward(number: number, bucket: Bucket, command: CellCommand & { kind: 'forward' }, out: GateEffect[]): void {
    const { unit, move, to, epoch } = command;
    const record = get(bucket, unit);
    if (record?.move !== move) return;
    if (record.kind === 'fenced') {
      // After `clean`, this cell has no record that the key is pinned elsewhere. Raise the bucket's epoch and move
      // number, so that routers unaware of the pin are rejected, even if they follow an older `ask` redirect.
      if (keyOf(unit) !== undefined && bucket.own?.kind === 'owned') bucket.own = { kind: 'owned', move, since: epoch };
      this.#set(number, bucket, unit, { kind: 'moved', move, to, epoch }, out);
    }
    if (record.kind === 'fenced' || record.kind === 'moved') confirm('forwarded', unit, move, out);
  }

  /** Handles this cell's final command of a move. Earlier commands that arrive afterwards are ignored. */
  #end(
    number: number,
    bucket: Bucket,
    { kind, unit, move }: CellCommand & { kind: 'clean' | 'discard' | 'unfence' | 'merge' },
    out: GateEffect[],
  ): void {
    const record = get(bucket, unit);
    if (kind === 'merge' && bucket.own?.kind !== 'owned') return;
    let left = record;
    if (kind === 'merge') left = undefined;
    else if (record?.move === move && record.kind === (kind === 'clean' ? 'moved' : 'receiving')) {
      left = undefined;
      out.push({ kind: 'delete', unit });
    } else if (record?.move === move && (record.kind === 'fencing' || record.kind === 'fenced'))
      left = record.wasPinned || keyOf(unit) === undefined ? { kind: 'owned', ...record.owned } : undefined;
    bucket.over = move;
    this.#set(number, bucket, unit, left, out);
    confirm(CONFIRMATIONS[kind], unit, move, out);
  }

  #set(number: number, bucket: Bucket, unit: Unit, record: UnitRecord | undefined, out: GateEffect[]): void {
    const key = keyOf(unit);
    if (key === undefined) bucket.own = record;
    else if (record === undefined) bucket.keys.delete(key);
    else bucket.keys.set(key, record);
    out.push({ kind: 'persist', bucket: number, record: recordOf(bucket) });
  }

  #countInFlight(unit: Unit, key: string, by: 1 | -1): void {
    // Also count per key, in case the key is fenced while a request admitted under its bucket is in flight.
    for (const counted of new Set([unit, keyUnit(key)])) {
      const count = (this.#inFlight.get(counted) ?? 0) + by;
      assert(count >= 0, `no request for ${counted} is in flight`);
      if (count === 0) this.#inFlight.delete(counted);
      else this.#inFlight.set(counted, count);
    }
  }
}

const FINAL_COMMANDS: readonly string[] = ['activate', 'clean', 'unfence', 'discard', 'merge'];

function get(bucket: Bucket, unit: Unit): UnitRecord | undefined {
  const key = keyOf(unit);
  return key === undefined ? bucket.own : bucket.keys.get(key);
}

function recordOf({ over, own, keys }: Bucket): BucketRecord {
  return { over, own, keys: [...keys] };
}

function confirm(kind: CellConfirmationKind, unit: Unit, move: number, out: GateEffect[]): void {
  out.push({ kind: 'confirm', confirmation: { kind, unit, move } });
}

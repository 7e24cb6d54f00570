/** This node's copies of partitions, and the handlers for requests about them. */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { answerMerkle, sameBytes } from '@quorate/patterns/integrity';
import { typeMismatchText } from '../../api/type-mismatch.ts';
import type { Shares } from '../../disk/shares.ts';
import { excerptOf, keysOf } from '../../expiry/expiring-record.ts';
import { type Entry, encodeState } from '../../records/entry.ts';
import { KIND_NAMES, type KindName, kinds, type States } from '../../records/kinds.ts';
import type { Change, Records, Update } from '../../records/records.ts';
import { serveBuckets } from '../../replication/anti-entropy.ts';
import { type KeyDigest, MergeResult, readBuckets, readChanges, writeBuckets } from '../../replication/codec.ts';
import type { ChangeLog } from '../changes/change-log.ts';
import { keyOf, type Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { StoreTypes } from '../placement/store-types.ts';
import { type PartitionRequest, type PartitionResponse, RequestType } from '../rpc/partition-rpc.ts';
import type { Refusal } from '../rpc/refusals.ts';
import { Holding } from './holding.ts';
import type { TransferThrottle } from './transfer-throttle.ts';

export interface HoldingsOptions {
  readonly ring: Ring;
  readonly self: string;
  /** Unique to this run of the process. */
  readonly actor: string;
  readonly shares: Shares;
  readonly changeLog: ChangeLog;
  readonly types: StoreTypes;
  readonly pace: Pick<TransferThrottle, 'served'>;
  readonly warn: (what: string, details: Readonly<Record<string, string>>) => void;
}

const NOT_YET: Refusal = { kind: 'refused', why: 'this process has not received all of the partition yet' };

/** Read-only requests, whose responses need not wait for the disk. */
const PROMISING_NOTHING: ReadonlySet<number> = new Set([
  RequestType.state,
  RequestType.excerpt,
  RequestType.keys,
  RequestType.hashes,
  RequestType.owed,
]);

/** One key of one store. */
export interface Target<K extends KindName = KindName> {
  readonly place: Place;
  readonly namespace: string;
  readonly kind: K;
  readonly key: string;
  /** If `key` names a record that many keys share: the keys within it. */
  readonly within?: readonly string[] | undefined;
  /** Actors whose tombstones the response must include, even if the key has no trace of them. */
  readonly besides?: readonly string[] | undefined;
}

export class Holdings {
  readonly #options: HoldingsOptions;
  readonly #holdings: Map<string, Holding> = new Map();
  #begun = 0;
  /** Whether an earlier run of this node had data of a partition. Set by `lifecycle/restart-recovery.ts`. */
  hadData: (place: Place) => boolean = () => false;

  constructor(options: HoldingsOptions) {
    this.#options = options;
    for (const { place } of options.shares) this.#begin(place);
  }

  [Symbol.iterator](): IterableIterator<Holding> {
    return this.#holdings.values();
  }

  at(place: Place): Holding | undefined {
    return this.#holdings.get(keyOf(place));
  }

  /** Returns the copy of a partition, creating it if necessary. */
  hold(place: Place): Holding {
    const found = this.at(place);
    if (found !== undefined) return found;
    const holding = this.#begin(place);
    const placement = this.#options.ring.at(place);
    if (placement !== undefined) holding.rise(placement, this.#options.self);
    return holding;
  }

  /** Like `hold`, for a partition that another node owned under this address. */
  inherit(place: Place): void {
    (this.at(place) ?? this.#begin(place)).isInherited = true;
  }

  drop({ place }: Holding): void {
    this.#holdings.delete(keyOf(place));
    this.#options.shares.drop(place);
  }

  /**
   * Resolves with true when all copies are on disk, or with false if the disk has failed. Returns undefined if they
   * already are, or there is no disk.
   */
  written(): Promise<boolean> | undefined {
    return this.#options.shares.written()?.then(
      () => true,
      () => false,
    );
  }

  /**
   * Merges changes. A rejected one does not block the others. `corrections` receives what the sender appears to lack.
   */
  take(holding: Holding, changes: readonly Update[], corrections: Change[] = []): number {
    let taken: number = MergeResult.known;
    for (const change of changes)
      try {
        if (holding.receive(change) && taken === MergeResult.known) taken = MergeResult.new;
      } catch (error) {
        if (!(error instanceof TypeError)) throw error;
        taken = MergeResult.refused;
        this.#options.warn('a replicated change was rejected', { store: change.namespace, reason: error.message });
      }
    for (const correction of holding.records.takeCorrections()) corrections.push(correction);
    return taken;
  }

  /**
   * Refuses a write if the store has another type. If this partition has no key of the store yet, the other partitions
   * and the store's recorded type decide. A single write could otherwise give it the wrong type here, and make all
   * others fail. The first write of a store records its type.
   */
  admitWrite(target: Target): Refusal | undefined {
    const { place, namespace, kind } = target;
    if (this.at(place)?.records.kindOf(namespace) !== undefined) return this.#objection(target);
    const others = [...this].filter((holding) => holding.place.replicas === place.replicas);
    const { types } = this.#options;
    const held = others.flatMap(({ records }) => records.kindOf(namespace) ?? []);
    const kinds = [...held, ...types.of(place.replicas, namespace)];
    if (kinds.length > 0 && !kinds.includes(kind))
      return { kind: 'refused', reason: 'other-type', why: typeMismatchText(namespace, kinds[0]!, kind) };
    types.note(place.replicas, namespace, kind);
    return undefined;
  }

  /**
   * Returns the local state of a key, or a refusal. `answers` is the read quorum, or 0 to accept an incomplete copy.
   */
  state(target: Target, answers: number): Uint8Array | Refusal {
    const { place, namespace, kind, key, within } = target;
    this.#options.pace.served();
    if (answers > 0 && !this.#mayAnswer(place, answers)) return NOT_YET;
    const objection = this.#objection(target);
    if (objection !== undefined) return objection;
    const records = this.at(place)?.records;
    const entry = records?.find({ namespace, key });
    if (within === undefined && records?.mayBeGone(kind) === true) {
      const state = records.gone.applyTo(kind, entry?.state ?? (kinds[kind].crdt.empty as never), target.besides);
      return (state as States['set']).context.actors.length === 0 ? new Uint8Array(0) : encodeState({ kind, state });
    }
    if (entry === undefined) return new Uint8Array(0);
    return within === undefined ? entry.encoded : encodeState({ kind, state: excerptOf(entry.state as never, within) });
  }

  /** Serves a request. If the response promises that this node has some data, it waits until that is on disk. */
  async answerDurably(question: PartitionRequest): Promise<Uint8Array | PartitionResponse> {
    const answer = this.answer(question);
    const written = PROMISING_NOTHING.has(question.asked) ? undefined : this.written();
    if (written === undefined || (await written)) return answer;
    return { kind: 'failed', outcome: 'unknown', why: 'the disk has failed' };
  }

  answer({ asked, place, body }: PartitionRequest): Uint8Array | PartitionResponse {
    if (asked === RequestType.lent) return this.#given(this.hold(place), readChanges(body));
    if (asked === RequestType.owed) return this.owed(place, body);
    if (asked === RequestType.state || asked === RequestType.excerpt) return this.#stateAsked(place, body, asked);
    if (this.#options.ring.at(place)?.writers.includes(this.#options.self) !== true)
      return { kind: 'refused', why: 'this process is not a replica of the partition' };
    const holding = this.hold(place);
    switch (asked) {
      case RequestType.changes:
        return this.#given(holding, readChanges(body));
      case RequestType.hashes:
        return answerMerkle(holding.records.tree, body.rest());
      case RequestType.buckets:
        return serveBuckets(holding.records, body, (updates) => this.take(holding, updates));
      case RequestType.level:
        return Uint8Array.of(holding.level);
      case RequestType.keys:
        if (!this.#mayAnswer(place, body.uint())) return NOT_YET;
        return this.#keys(holding, body);
      case RequestType.offer:
        return this.#lacking(holding, readBuckets(body).listed);
      default:
        return { kind: 'refused', why: 'this release does not know that request' };
    }
  }

  /** Serves `RequestType.owed`. */
  owed(place: Place, body: ByteReader): Uint8Array {
    const { ring, self } = this.#options;
    const [holding, placement] = [this.at(place), ring.at(place)];
    if (holding === undefined || placement === undefined) return Uint8Array.of(0);
    const isMet = (member: string): boolean => member === self || holding.timesMet(member, placement) > 0;
    if (placement.writers.includes(self) && placement.writers.every(isMet)) return Uint8Array.of(0);
    const writer = new ByteWriter(64);
    writer.u8(1);
    if (body.remaining === 0) return writer.take();
    const asked = body.u8();
    // Skip the read quorum, which applies only to owners.
    if (asked === RequestType.keys) body.uint();
    const answer = asked === RequestType.keys ? this.#keys(holding, body) : this.#stateAsked(place, body, asked);
    // If the store has another type here, the response is empty.
    if (answer instanceof Uint8Array) writer.raw(answer);
    return writer.take();
  }

  #given(holding: Holding, changes: readonly Change[]): Uint8Array {
    const taken = this.take(holding, changes);
    // A single change is a live write. Batches come from anti-entropy or handoff, and are not logged.
    if (taken === MergeResult.new && changes.length === 1) {
      this.#options.pace.served();
      this.#options.changeLog.note(holding.place.replicas, changes[0]!);
    }
    return Uint8Array.of(taken);
  }

  #begin(place: Place): Holding {
    const { shares, actor } = this.#options;
    const holding = new Holding(shares.hold(place), `${actor}.${this.#begun++}`, shares, () => this.hadData(place));
    this.#holdings.set(keyOf(place), holding);
    return holding;
  }

  /** Whether this node may count towards a read quorum of this size. */
  #mayAnswer(place: Place, answers: number): boolean {
    const { ring, self } = this.#options;
    return (this.at(place)?.level ?? 0) >= answers && ring.at(place)?.owners.includes(self) === true;
  }

  #stateAsked(place: Place, body: ByteReader, asked: number): Uint8Array | PartitionResponse {
    const [answers, target] = [body.uint(), readTarget(place, body)];
    const within = asked === RequestType.excerpt ? readTexts(body) : undefined;
    const besides = body.remaining > 0 ? readTexts(body) : undefined;
    return this.state({ ...target, within, besides }, answers);
  }

  #objection({ place, namespace, kind }: Omit<Target, 'key'>): Refusal | undefined {
    const held = this.at(place)?.records.kindOf(namespace) ?? kind;
    return held === kind
      ? undefined
      : { kind: 'refused', reason: 'other-type', why: typeMismatchText(namespace, held, kind) };
  }

  #keys(holding: Holding, body: ByteReader): Uint8Array | Refusal {
    const namespace = body.text();
    const kind = KIND_NAMES[body.u8()] ?? 'register';
    const objection = this.#objection({ place: holding.place, namespace, kind });
    if (objection !== undefined) return objection;
    // Do not create the namespace, because a read must not determine the type of a store.
    const isHere = holding.records.kindOf(namespace) !== undefined;
    const records = isHere ? [...holding.records.namespace(namespace, kind)] : [];
    const nowMs = kind === 'cells' ? body.int() : 0;
    const keys = records.flatMap((entry): [string, boolean][] =>
      kind === 'cells' ? keysOf(entry.state as never, nowMs) : [[entry.key, isHeldIn(holding.records, entry)]],
    );
    const writer = new ByteWriter(1024);
    writer.uint(keys.length);
    for (const [key, isHeld] of keys) {
      writer.text(key);
      writer.boolean(isHeld);
    }
    return writer.take();
  }

  #lacking(holding: Holding, listed: readonly KeyDigest[]): Uint8Array {
    void holding.records.tree;
    const wanted = listed.filter(({ fingerprint, ...name }) => {
      const entry = holding.records.find(name);
      return entry === undefined || !sameBytes(entry.fingerprint!, fingerprint);
    });
    const writer = new ByteWriter(256);
    writeBuckets([], wanted, writer);
    return writer.take();
  }
}

/** Applies the tombstones too, because they may have arrived after the writes that they delete. */
function isHeldIn(records: Records, entry: Entry): boolean {
  const { kind, isHeld } = entry;
  if (!isHeld || !records.mayBeGone(kind)) return isHeld;
  return !kinds[kind].isNothing(records.gone.applyTo(kind, entry.state) as never);
}

/** The key as the caller knows it, quoted for error messages. */
export function nameOf({ key, within }: Target): string {
  return `"${within?.[0] ?? key}"`;
}

export function writeTarget({ namespace, kind, key }: Target, writer: ByteWriter): void {
  writer.text(namespace);
  writer.u8(KIND_NAMES.indexOf(kind));
  writer.text(key);
}

export function readTarget(place: Place, reader: ByteReader): Target {
  const namespace = reader.text();
  const kind = KIND_NAMES[reader.u8()] ?? 'register';
  return { place, namespace, kind, key: reader.text() };
}

export function writeTexts(texts: readonly string[], writer: ByteWriter): void {
  writer.uint(texts.length);
  for (const text of texts) writer.text(text);
}

function readTexts(reader: ByteReader): string[] {
  return Array.from({ length: reader.count() }, () => reader.text());
}

export function listedOf(bytes: Uint8Array): readonly KeyDigest[] {
  return readBuckets(new ByteReader(bytes)).listed;
}

/** What this process has of all partitions, and what it answers to others about them. */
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
  /** Another one for each run of a process. */
  readonly actor: string;
  readonly shares: Shares;
  readonly changeLog: ChangeLog;
  readonly types: StoreTypes;
  readonly pace: Pick<TransferThrottle, 'served'>;
  readonly warn: (what: string, details: Readonly<Record<string, string>>) => void;
}

const NOT_YET: Refusal = { kind: 'refused', why: 'this process has not received all of the partition yet' };

/** Questions of those who only want to know what there is. */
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
  /** When `key` is that of a record which many keys share: those that are meant. */
  readonly within?: readonly string[] | undefined;
  /** Writers of which the answer is to say what is gone, though nothing else may be left of them. */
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

  /** Begins to hold a partition, unless it is held already. */
  hold(place: Place): Holding {
    const found = this.at(place);
    if (found !== undefined) return found;
    const holding = this.#begin(place);
    const placement = this.#options.ring.at(place);
    if (placement !== undefined) holding.rise(placement, this.#options.self);
    return holding;
  }

  /** The same of one that another has kept under this name. */
  inherit(place: Place): void {
    (this.at(place) ?? this.#begin(place)).isInherited = true;
  }

  drop({ place }: Holding): void {
    this.#holdings.delete(keyOf(place));
    this.#options.shares.drop(place);
  }

  /** Resolves when all of it is on the disk, and with false when that has failed. Undefined when it is there already, or when there is none. */
  written(): Promise<boolean> | undefined {
    return this.#options.shares.written()?.then(
      () => true,
      () => false,
    );
  }

  /** One that cannot be taken holds up no other. `corrections`: gets what their sender seems to lack. */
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
   * Why a store may not be written as one of that type. Where the partition has nothing of it yet, the others and its first writer say what it is: else a single write would make it
   * one of the wrong type here, and all others would be refused. A store that nobody has written is of that type from now on.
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

  /** What this process has of a key, or why it may not say. A read that hears `answers` owners asks; 0: one that takes what there is. */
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

  /** Where the asker learns that this process has something, that is on the disk first. */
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

  /** The answer to `RequestType.owed`. */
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
    // How many owners a read hears: this is none.
    if (asked === RequestType.keys) body.uint();
    const answer = asked === RequestType.keys ? this.#keys(holding, body) : this.#stateAsked(place, body, asked);
    // Of a store that is of another type here it has nothing to say.
    if (answer instanceof Uint8Array) writer.raw(answer);
    return writer.take();
  }

  #given(holding: Holding, changes: readonly Change[]): Uint8Array {
    const taken = this.take(holding, changes);
    // Many at once are what was there before.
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

  /** Whether a read that hears so many owners may count this one. */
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
    // A question must not decide of which type a store is.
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

/** Marks may have come after the writes of which they speak. */
function isHeldIn(records: Records, entry: Entry): boolean {
  const { kind, isHeld } = entry;
  if (!isHeld || !records.mayBeGone(kind)) return isHeld;
  return !kinds[kind].isNothing(records.gone.applyTo(kind, entry.state) as never);
}

/** As whoever asked for it knows it. */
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

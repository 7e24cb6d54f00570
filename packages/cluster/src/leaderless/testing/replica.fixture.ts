/** A replica that runs anti-entropy through direct calls, without a network. */
import { ByteReader } from '@quorate/patterns/base';
import { answerMerkle } from '@quorate/patterns/integrity';
import { deltaOf } from '../api/edits.ts';
import { encodeState } from '../records/entry.ts';
import type { KindName } from '../records/kinds.ts';
import { type Change, changeOf, isBlock, Records, type RecordsOptions, type Update } from '../records/records.ts';
import { serveBuckets, settle } from '../replication/anti-entropy.ts';
import { MergeResult, readChanges, SyncRequest } from '../replication/codec.ts';
import { ActorIds } from '../tombstones/tombstones.ts';

export class Replica {
  readonly run: string;
  readonly records: Records;
  /** The number of changes received, including duplicates. */
  received = 0;
  /** How many of those arrived in packed blocks. */
  receivedPacked = 0;
  /** Whether to respond like release 0.1, which ignores the extension for bulk copies. */
  isReleased = false;
  readonly #writers: ActorIds;

  constructor(run: string, options?: RecordsOptions) {
    this.run = run;
    this.records = new Records(options);
    this.#writers = new ActorIds(run);
  }

  get digest(): string {
    return this.records.tree.hash(0, 0).join();
  }

  /** The complete state of every key. */
  get all(): Change[] {
    return [...this.records.namespaces].flatMap((namespace) => [...namespace].map(changeOf));
  }

  /** Applies an operation to the store that is named after its kind. */
  edit(kind: KindName, key: string, name: string, ...args: (string | number)[]): Change {
    const namespace = this.records.namespace(kind, kind);
    const before = this.records.state(namespace, key);
    const state = deltaOf(kind, { name, args, atMs: 1 }, before, this.#writers.of(kind, before));
    this.records.merge(namespace, key, state);
    return { namespace: kind, kind, key, state: encodeState({ kind, state }) };
  }

  take(changes: readonly Update[]): number {
    for (const change of changes) this.receivedPacked += isBlock(change) ? change.count : 0;
    for (const change of changes) this.received += isBlock(change) ? change.count : 1;
    return changes.filter((change) => this.records.receive(change)).length > 0 ? MergeResult.new : MergeResult.known;
  }

  /** All keys in the form of a bulk copy. */
  get exported(): Update[] {
    const { records } = this;
    void records.tree;
    return Array.from({ length: records.buckets }, (_, bucket) => records.exportBucket(bucket)).flat();
  }

  /** Runs one pass of anti-entropy as the initiator. `meanwhile` is called before each request. */
  async compareWith(other: Replica, meanwhile: () => void = () => {}): Promise<void> {
    const ask = async (question: number, payload: Uint8Array): Promise<Uint8Array> => {
      meanwhile();
      if (question === SyncRequest.hashes) return answerMerkle(other.records.tree, payload);
      if (question === SyncRequest.buckets && other.isReleased && payload[0] === 0) return Uint8Array.of(0, 0, 0);
      if (question === SyncRequest.buckets)
        return serveBuckets(other.records, new ByteReader(payload), (updates) => other.take(updates));
      return Uint8Array.of(other.take(readChanges(new ByteReader(payload))));
    };
    await settle(this.records, { name: other.run, ask }, (changes) => this.take(changes), 8);
    other.take(this.records.takeCorrections());
    this.take(other.records.takeCorrections());
  }
}

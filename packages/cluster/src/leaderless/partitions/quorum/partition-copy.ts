/** Copies whole partitions for a backup, by running anti-entropy between their replicas and an empty collection. */
import { retry } from '@quorate/env/async';
import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { CoreError } from '../../../protocol/errors.ts';
import { newPartitionRecords } from '../../disk/shares.ts';
import type { Records, Update } from '../../records/records.ts';
import { settle } from '../../replication/anti-entropy.ts';
import { MergeResult, readUpdates, writeUpdates } from '../../replication/codec.ts';
import type { DataLoss } from '../lifecycle/data-loss.ts';
import { keyOf, majority, type Place } from '../placement/placement.ts';
import { RequestType } from '../rpc/partition-rpc.ts';
import type { PreviousOwners } from './previous-owners.ts';
import type { QuorumOptions } from './reads.ts';

const REQUEST_TIMEOUT_MS = 5000;
/** How long a partition may be unavailable, as during a move or a restart, before the backup fails. */
const RETRY_FOR_MS = 20_000;
const RETRY_MS = 250;
/**
 * Asks for the keys of a store that does not exist. Only a node that still has data of the partition responds to it.
 */
const ANY_DATA = Uint8Array.of(0, 0, 0);

export class PartitionCopier {
  readonly #options: QuorumOptions;
  readonly #earlier: PreviousOwners;
  readonly #loss: DataLoss;

  constructor(options: QuorumOptions, earlier: PreviousOwners, loss: DataLoss) {
    this.#loss = loss;
    this.#options = options;
    this.#earlier = earlier;
  }

  /** The assigned partitions, and those that a restore has left here and no store has claimed yet. */
  get places(): readonly Place[] {
    const { ring, holdings } = this.#options;
    const assigned = ring.replicas.flatMap((replicas) =>
      ring.all(replicas).map((_, partition) => ({ replicas, partition })),
    );
    const all = [...assigned, ...Array.from(holdings, ({ place }) => place)];
    return [...new Map(all.map((place) => [keyOf(place), place])).values()];
  }

  /**
   * Merges all reachable replicas. Rejects with `unavailable` unless they include a read quorum, or the loss of the
   * others has been accepted.
   */
  copy(place: Place): Promise<Records> {
    const { env, isClosed } = this.#options;
    const until = Instant.add(env.clock.monotonic(), RETRY_FOR_MS);
    return retry(env, () => this.#attempt(place), {
      delayMs: RETRY_MS,
      retryIf: (error) => error instanceof CoreError && !isClosed() && env.clock.monotonic() < until,
    });
  }

  async #attempt(place: Place): Promise<Records> {
    const { env, ring, rpc, holdings, advice } = this.#options;
    const unavailable = (why: string): CoreError =>
      new CoreError('unavailable', `partition ${place.partition} cannot be copied: ${why}`, { retryable: true });
    const copy = newPartitionRecords();
    const own = holdings.at(place);
    const placement = ring.at(place);
    const answers = placement?.quorumOf(place.replicas - majority(place.replicas) + 1) ?? 0;
    let whole = Number(placement?.owners.includes(rpc.self) === true && (own?.level ?? 0) >= answers);
    if (own !== undefined) copyLocally(own.records, copy);
    if (placement === undefined) return copy;
    const settings = { answers, isSloppy: false, until: Instant.add(env.clock.monotonic(), REQUEST_TIMEOUT_MS) };
    if ((await this.#earlier.ask(place, RequestType.keys, ANY_DATA, settings))?.length !== 0)
      throw unavailable('its former replicas are still handing it over');
    for (const owner of placement.owners.filter((name) => name !== rpc.self && rpc.isUp(name) && !rpc.isSilent(name))) {
      const ask = async (asked: number, body: Uint8Array): Promise<Uint8Array> => {
        const answer = await rpc.ask(owner, asked, place, body, REQUEST_TIMEOUT_MS, true);
        if (answer.kind !== 'done') throw unavailable(answer.kind === 'moved' ? 'it is moving' : answer.why);
        return answer.body;
      };
      const [level = 0] = await ask(RequestType.level, new Uint8Array(0));
      const pass = (): Promise<boolean> => settle(copy, { ask }, (updates) => merge(updates, copy), copy.buckets);
      // A tombstone can arrive in the first pass without the write that caused it.
      if (await pass()) await pass();
      if (level >= answers) whole += 1;
    }
    if (whole < answers && !this.#loss.isAccepted(place))
      throw unavailable(`too few of its replicas respond${advice(place)}`);
    return copy;
  }
}

function merge(updates: readonly Update[], into: Records): number {
  const news = updates.filter(
    (update) => (into.kindOf(update.namespace) ?? update.kind) === update.kind && into.receive(update),
  );
  into.takeCorrections();
  return news.length > 0 ? MergeResult.new : MergeResult.known;
}

function copyLocally(from: Records, into: Records): void {
  for (let bucket = from.usedFrom(0); bucket < from.buckets; bucket = from.usedFrom(bucket + 1)) {
    // Encode the updates, because their blocks are views of memory that goes on changing.
    const writer = new ByteWriter(1024);
    writeUpdates(from.exportBucket(bucket), writer);
    merge(readUpdates(new ByteReader(writer.take())), into);
  }
}

/**
 * Lists the keys of a partitioned store. A read quorum of each partition lists its keys, and those on which the
 * replicas disagree are read.
 */

import { sleep, waitAtMost } from '@quorate/env/async';
import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { CoreError } from '../../../protocol/errors.ts';
import { SLICE_KEYS } from '../../api/slices.ts';
import { recordOf, valueOf } from '../../expiry/expiring-record.ts';
import { KIND_NAMES, type KindName, kinds } from '../../records/kinds.ts';
import type { Place } from '../placement/placement.ts';
import { PARTITIONS } from '../placement/ring.ts';
import { RequestType } from '../rpc/partition-rpc.ts';
import type { PreviousOwners } from './previous-owners.ts';
import { bodyOf, byPreference, HEDGE_MS, type QuorumOptions, type ReadSettings, type Reads, stopped } from './reads.ts';
import { responsiveSloppyReplicas } from './sloppy-quorum.ts';

/** The number of partitions that are listed concurrently. */
const CONCURRENCY = 16;
/** The same before the size of the partitions is known. */
const FIRST_AT_ONCE = 2;
const RETRY_MS = 100;

/** For each key, whether one replica has a value for it. */
type KeyList = ReadonlyMap<string, boolean>;

export class Listing {
  readonly #options: QuorumOptions;
  readonly #reads: Reads;
  readonly #earlier: PreviousOwners;

  constructor(options: QuorumOptions, reads: Reads, earlier: PreviousOwners) {
    this.#earlier = earlier;
    this.#options = options;
    this.#reads = reads;
  }

  /** Rejects with `unavailable` if too few owners of a partition respond. */
  async keys(replicas: number, namespace: string, kind: KindName, settings: ReadSettings): Promise<string[]> {
    const keys: string[] = [];
    for (let first = 0, width = FIRST_AT_ONCE; first < PARTITIONS;) {
      const places = Array.from({ length: Math.min(width, PARTITIONS - first) }, (_, at) => ({
        replicas,
        partition: first + at,
      }));
      const found = await Promise.all(places.map((place) => this.#keysOfPartition(place, namespace, kind, settings)));
      for (const each of found) for (const key of each) keys.push(key);
      first += places.length;
      // The responses to one round are processed together, so a round must not cover too many keys.
      width = Math.min(CONCURRENCY, Math.ceil(SLICE_KEYS / 2 / (keys.length / first)));
      if (keys.length > SLICE_KEYS) await new Promise<void>((resolve) => this.#options.env.tasks.defer(resolve));
    }
    return keys;
  }

  async #keysOfPartition(place: Place, namespace: string, kind: KindName, settings: ReadSettings): Promise<string[]> {
    const lists = await this.#listsOfQuorum(place, namespace, kind, settings);
    const keys: string[] = [];
    for (const key of new Set(lists.flatMap((listed) => [...listed.keys()]))) {
      const isHeld = lists.map((listed) => listed.get(key) ?? false);
      const isAgreed = isHeld.every((held) => held === isHeld[0]);
      if (isAgreed ? isHeld[0] : await this.#isHeld(place, namespace, kind, key, settings)) keys.push(key);
    }
    return keys;
  }

  /** Returns the lists of a read quorum and of the previous owners, which are asked first. */
  async #listsOfQuorum(place: Place, namespace: string, kind: KindName, settings: ReadSettings): Promise<KeyList[]> {
    const { env, ring, rpc, startupUntil } = this.#options;
    for (;;) {
      const earlier = ring.previousOwners(place);
      const owed =
        earlier.length === 0
          ? []
          : await this.#earlier.ask(place, RequestType.keys, this.#requestBody(namespace, kind, 0), settings);
      const standIns = this.#standIns(place, settings);
      const owners = [...byPreference(ring.at(place)?.owners ?? [], rpc), ...standIns];
      const answers = ring.at(place)?.quorumOf(settings.answers) ?? settings.answers;
      const lists = await this.#hedged(owners, answers, (owner) =>
        standIns.includes(owner)
          ? this.#ofStandIn(owner, place, this.#requestBody(namespace, kind, 0), settings)
          : this.#ofOwner(owner, place, this.#requestBody(namespace, kind, settings.answers), settings),
      );
      const hasPreviousOwners =
        owed !== undefined && ring.previousOwners(place).every((member) => earlier.includes(member));
      if (hasPreviousOwners && lists.length >= answers) return [...lists, ...owed.map(read)];
      if (this.#options.isClosed()) throw stopped();
      const now = env.clock.monotonic();
      const isPersistent = now >= startupUntil && owners.filter((owner) => rpc.isUp(owner)).length < answers;
      if (isPersistent || Instant.add(now, RETRY_MS) >= settings.until) {
        const message = `the keys of store "${namespace}" cannot be listed: too few processes answer${this.#options.advice(place)}`;
        throw new CoreError('unavailable', message, { retryable: true });
      }
      await sleep(env, RETRY_MS);
    }
  }

  /** Stand-ins are used only if too few owners are left, because even a slow owner has more complete data. */
  #standIns(place: Place, { isSloppy, answers }: ReadSettings): string[] {
    const { ring, rpc } = this.#options;
    const placement = ring.at(place);
    if (!isSloppy || placement === undefined) return [];
    const { owners } = placement;
    if (owners.filter((owner) => rpc.isUp(owner) && !rpc.isSilent(owner)).length >= answers) return [];
    return responsiveSloppyReplicas(placement, place, this.#options, answers).filter(
      (member) => !owners.includes(member),
    );
  }

  /** Asks one node after the other until `answers` have responded. A slow node does not delay the next request. */
  async #hedged(
    owners: readonly string[],
    answers: number,
    ask: (owner: string) => Promise<KeyList | undefined>,
  ): Promise<KeyList[]> {
    const lists: KeyList[] = [];
    const open = new Set<Promise<void>>();
    for (const owner of owners) {
      if (lists.length >= answers) break;
      const asked: Promise<void> = ask(owner).then((listed) => {
        open.delete(asked);
        if (listed !== undefined) lists.push(listed);
      });
      await waitAtMost(this.#options.env, HEDGE_MS, Promise.race(open.add(asked)));
    }
    while (lists.length < answers && open.size > 0) await Promise.race(open);
    return [...lists];
  }

  async #isHeld(
    place: Place,
    namespace: string,
    kind: KindName,
    key: string,
    settings: ReadSettings,
  ): Promise<boolean> {
    if (kind !== 'cells')
      return !kinds[kind].isNothing((await this.#reads.read({ place, namespace, kind, key }, settings)) as never);
    const target = { place, namespace, kind, key: recordOf(key), within: [key] } as const;
    return valueOf(await this.#reads.read(target, settings), key, this.#options.env.clock.wall()) !== undefined;
  }

  async #ofOwner(owner: string, place: Place, body: Uint8Array, { until }: ReadSettings): Promise<KeyList | undefined> {
    const bytes = await this.#ask(owner, { asked: RequestType.keys, place, body }, until);
    return bytes && read(bytes);
  }

  async #ofStandIn(
    member: string,
    place: Place,
    body: Uint8Array,
    { until }: ReadSettings,
  ): Promise<KeyList | undefined> {
    const bytes = await this.#ask(
      member,
      { asked: RequestType.owed, place, body: Uint8Array.of(RequestType.keys, ...body) },
      until,
    );
    return bytes && (bytes.length > 1 ? read(bytes.subarray(1)) : new Map());
  }

  async #ask(
    member: string,
    { asked, place, body }: { asked: number; place: Place; body: Uint8Array },
    until: Instant,
  ): Promise<Uint8Array | undefined> {
    const { env, rpc, holdings } = this.#options;
    return bodyOf(
      member === rpc.self
        ? holdings.answer({ asked, place, body: new ByteReader(body) })
        : await rpc.ask(member, asked, place, body, leftMs(until, env.clock.monotonic())),
    );
  }

  #requestBody(namespace: string, kind: KindName, answers: number): Uint8Array {
    const writer = new ByteWriter(64);
    writer.uint(answers);
    writer.text(namespace);
    writer.u8(KIND_NAMES.indexOf(kind));
    if (kind === 'cells') writer.int(Math.floor(this.#options.env.clock.wall()));
    return writer.take();
  }
}

function read(bytes: Uint8Array): KeyList {
  const reader = new ByteReader(bytes);
  return new Map(Array.from({ length: reader.count(2) }, () => [reader.text(), reader.boolean()]));
}

function leftMs(until: Instant, now: Instant): number {
  return Math.max(1, until - now);
}

/** Serves inspection requests about this process's data and its view of the other members. */
import { BytesError, reasonOf } from '@quorate/patterns/base';
import type { Members } from '../../membership/index.ts';
import { findAddress } from '../../protocol/addresses.ts';
import { ClientFrame } from '../../protocol/operations.ts';
import type { ClientConnection, ClientHandler } from '../../transport/index.ts';
import { runSliced, runToEnd, SLICE_KEYS, type Sliced } from '../api/slices.ts';
import type { AcceptedLoss } from '../partitions/lifecycle/data-loss.ts';
import type { PartitionFigures } from '../partitions/partitions.ts';
import type { RingView } from '../partitions/placement/ring-view.ts';
import type { Namespace } from '../records/namespace.ts';
import type { Records } from '../records/records.ts';
import type { Replicator } from '../replication/replicator.ts';
import type { HotKeys } from './hot-keys.ts';
import { KeyPages } from './key-pages.ts';
import type {
  DataMetrics,
  InspectionRequest,
  InspectionResponses,
  SeenDraining,
  SeenKey,
  SeenMember,
  SeenStore,
} from './protocol.ts';
import { Siblings } from './siblings.ts';
import { heldIn, keysIn, namespacesOf, seenKey, seenStore } from './store-view.ts';

const HOT_KEYS = 100;
const QUEUED_REQUESTS_MAX = 1000;
/** A client that waits for a drain polls within this time. A later request starts a new drain. */
const DRAIN_POLL_MS = 10_000;
const NO_PARTITIONS: PartitionFigures = {
  partitions: 0,
  partitionsMoving: 0,
  partitionsShort: 0,
  partitionsLent: 0,
  partitionDifferences: 0,
  keysGiven: 0,
  repairs: 0,
  readsShared: 0,
  siblings: 0,
};
const decoder: TextDecoder = new TextDecoder();
const encoder: TextEncoder = new TextEncoder();

export interface Inspected {
  readonly members: Members;
  readonly records: Records;
  readonly replicator: Replicator;
  readonly heat: HotKeys;
  isConnected(member: string): boolean;
  isHeard(member: string): boolean;
  suspicionOf(member: string): number;
  /** Returns undefined if this process has used no store with `replicas`. */
  partitionFigures(): PartitionFigures | undefined;
  ring(): RingView;
  drain(): Promise<void>;
  acceptLoss(isDryRun: boolean): AcceptedLoss;
  /** Returns the records of the partitions stored here. */
  parts(): Iterable<Records>;
  /** Whether this process has opened the store with `replicas`. */
  isSpread(store: string): boolean;
  wallMs(): number;
  nextTurn(): Promise<void>;
}

export class Inspector {
  readonly #of: Inspected;
  #suspicions = 0;
  #deaths = 0;
  #isMeasuring = false;
  /** The outcome of a drain is reported once. */
  #draining: 'in progress' | { readonly failure?: string; readonly atMs: number } | undefined;
  readonly #siblings: Siblings = new Siblings();

  constructor(inspected: Inspected) {
    this.#of = inspected;
    inspected.members.onChange(({ state, before }) => {
      if (state.rank === before?.rank && state.epoch === before.epoch) return;
      if (state.rank === 'suspect') this.#suspicions += 1;
      if (state.rank === 'dead') this.#deaths += 1;
    });
  }

  /** Serves one connection. Responses are sent in the order of the requests. */
  attend(client: ClientConnection): ClientHandler {
    const pages = new KeyPages();
    const queue: string[] = [];
    const serve = async (): Promise<void> => {
      while (queue.length > 0) {
        const working = runSliced(this.#reply(queue[0]!, pages), this.#of.nextTurn);
        const reply = working instanceof Promise ? await working : working;
        // The queue is emptied when the connection closes.
        if (queue.shift() !== undefined) client.send(ClientFrame.answer, encoder.encode(JSON.stringify(reply)));
      }
    };
    return {
      frame: (kind, payload) => {
        if (kind !== ClientFrame.question)
          return client.close("this is a data port: it serves only the store's inspection requests");
        if (queue.length === QUEUED_REQUESTS_MAX) return client.close('too many inspection requests are pending');
        if (queue.push(decoder.decode(payload)) === 1) serve().catch((error: unknown) => client.close(reasonOf(error)));
      },
      closed: () => void queue.splice(0),
    };
  }

  *#reply(request: string, pages: KeyPages): Sliced<{ readonly answer: unknown } | { readonly error: string }> {
    try {
      return { answer: yield* this.#answer(JSON.parse(request) as InspectionRequest, pages) };
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof TypeError || error instanceof BytesError)
        return { error: error.message };
      throw error;
    }
  }

  /** Serves a request synchronously. Throws `TypeError` if it is invalid. */
  answer(question: InspectionRequest): InspectionResponses[keyof InspectionResponses] {
    return runToEnd(this.#answer(question, new KeyPages()));
  }

  *#answer(question: InspectionRequest, pages: KeyPages): Sliced<InspectionResponses[keyof InspectionResponses]> {
    switch (question?.ask) {
      case 'members':
        return this.#members();
      case 'stores':
        return yield* this.#stores();
      case 'keys':
        return yield* pages.page(question, () => this.#keysIn(question.store));
      case 'key':
        return this.#key(question);
      case 'ring': {
        const { storageNodes: keepers, partitions } = this.#of.ring();
        return { keepers, partitions };
      }
      case 'drain':
        return this.#drain();
      case 'acceptLoss':
        return this.#of.acceptLoss(question.isDryRun === true);
      case 'join':
        return this.#join(question);
      case 'hot':
        return this.#of.heat.seen(Math.min(Math.max(1, question.limit ?? HOT_KEYS), HOT_KEYS));
      case 'siblings':
        return this.#siblings.seen(this.#records);
      case 'figures':
        return this.figures;
      default:
        throw new TypeError(
          `this process does not know the request ${JSON.stringify(question)}: it runs another release`,
        );
    }
  }

  get figures(): DataMetrics {
    const { members, records, replicator, heat } = this.#of;
    const live = members.all.filter(({ state }) => state.rank === 'alive' || state.rank === 'suspect');
    // With peers, anti-entropy keeps the sizes up to date.
    if (replicator.reachable.size === 0) this.#measure();
    const stores = namespacesOf(records);
    const { keys: used } = heat.seen(HOT_KEYS);
    const partitions = this.#of.partitionFigures() ?? NO_PARTITIONS;
    return {
      ...partitions,
      siblings: partitions.siblings + records.withSiblings,
      members: live.length,
      suspected: live.filter(({ state }) => state.rank === 'suspect').length,
      suspicions: this.#suspicions,
      deaths: this.#deaths,
      healthScore: members.healthScore,
      connected: replicator.reachable.size,
      ...replicator.counts,
      keys: stores.reduce((sum, store) => sum + heldIn(store), 0),
      removedKeys: stores.reduce((sum, { size, held }) => sum + size - held, 0),
      bytes: records.bytes,
      hotKeys: used.filter(({ isHot }) => isHot).length,
      hottestPerSecond: used.length === 0 ? 0 : used[0]!.readsPerSecond + used[0]!.writesPerSecond,
    };
  }

  /** After many writes this continues in the background, and the sizes lag until it is done. */
  #measure(): void {
    if (this.#isMeasuring) return;
    const { records, nextTurn } = this.#of;
    const slices = runSliced(records.slicesOfTree(), nextTurn);
    if (slices === undefined) return records.measure();
    this.#isMeasuring = true;
    void slices.then(() => {
      this.#isMeasuring = false;
      records.measure();
    });
  }

  #join({ seeds }: InspectionRequest & { ask: 'join' }): null {
    if (!Array.isArray(seeds) || seeds.length === 0 || !seeds.every((seed) => findAddress(String(seed)) !== undefined))
      throw new TypeError(`seeds must be a list of data ports, host:port, not ${JSON.stringify(seeds)}`);
    this.#of.members.seek(seeds);
    return null;
  }

  #drain(): SeenDraining {
    const { members, drain, ring, partitionFigures, wallMs } = this.#of;
    const before = this.#draining;
    const end = typeof before === 'object' && wallMs() - before.atMs < DRAIN_POLL_MS ? before : undefined;
    if (typeof before === 'object') this.#draining = undefined;
    if (end?.failure !== undefined) throw new TypeError(`${members.self} stays: ${end.failure}`);
    const kept = ring().partitions.filter(({ owners, next }) => [...owners, ...next].includes(members.self)).length;
    const left = kept + (partitionFigures()?.partitionsLent ?? 0);
    const isDone = left === 0 && end !== undefined;
    if (!isDone && this.#draining === undefined) {
      this.#draining = 'in progress';
      drain().then(
        () => (this.#draining = { atMs: wallMs() }),
        (error: unknown) => (this.#draining = { failure: reasonOf(error), atMs: wallMs() }),
      );
    }
    return { address: members.self, left, isDone };
  }

  #members(): SeenMember[] {
    const { members } = this.#of;
    return members.all.map(({ member, state, sinceMs }) => ({
      address: member,
      state: state.rank,
      sinceMs,
      startedMs: state.epoch,
      isConnected: member === members.self || this.#of.isConnected(member),
      isHeard: this.#of.isHeard(member),
      suspicion: Math.round(this.#of.suspicionOf(member)),
      isSelf: member === members.self,
    }));
  }

  /** The fully replicated data and all local partitions. */
  get #records(): readonly Records[] {
    return [this.#of.records, ...this.#of.parts()];
  }

  *#stores(): Sliced<SeenStore[]> {
    const stores = new Map<string, SeenStore>();
    for (const records of this.#records)
      for (const namespace of namespacesOf(records)) {
        const each = yield* seenStore(namespace, this.#of.wallMs());
        // A partitioned expiring store is counted key by key in each of its partitions.
        if (each.type === 'expiring' && each.keys > SLICE_KEYS / 100) yield;
        const known = stores.get(each.name) ?? { keys: 0, removed: 0 };
        const sums = { keys: known.keys + each.keys, removed: known.removed + each.removed };
        const isPart = records !== this.#of.records || (namespace.size === 0 && this.#of.isSpread(each.name));
        stores.set(each.name, { ...each, ...sums, ...(isPart && { isPart }) });
      }
    return [...stores.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  *#keysIn(store: string): Generator<string[]> {
    for (const [, namespace] of this.#namespacesOf(store)) yield* keysIn(namespace, this.#of.wallMs());
  }

  #key({ store, key }: InspectionRequest & { ask: 'key' }): SeenKey {
    for (const [records, namespace] of this.#namespacesOf(store)) {
      const seen = seenKey(records, namespace, key, this.#of.wallMs());
      if (seen !== undefined) return seen;
    }
    throw new TypeError(`store "${store}" has no key "${key}" here`);
  }

  /** Returns the store's namespace, or with `replicas`, its namespace in each local partition. */
  #namespacesOf(store: string): (readonly [Records, Namespace])[] {
    const found = this.#records.flatMap((records) =>
      namespacesOf(records).flatMap((namespace) => (namespace.name === store ? [[records, namespace] as const] : [])),
    );
    if (found.length > 0) return found;
    throw new TypeError(`this process has no store "${store}": quorate store list shows the existing ones`);
  }
}

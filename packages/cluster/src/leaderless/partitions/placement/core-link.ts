/**
 * Gives all data nodes access to the Raft core. A core member announces its cluster ID on each new connection, and
 * forwards the proposals of other nodes. Those therefore need neither the core's port nor credentials.
 */
import type { Env } from '@quorate/env';
import { ByteReader, ByteWriter, reasonOf } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { type EpochRecord, readEpochRecords, writeEpochRecords } from '../../../protocol/epoch-records.ts';
import { Channels, type PeerTransport } from '../../../transport/index.ts';

/** The Raft core that this process is a member of. */
export interface OwnCore {
  readonly status: { readonly clusterId: number };
  advance?(records: readonly EpochRecord[]): Promise<readonly EpochRecord[]>;
}

const ASK_MS = 3000;
const TWO_CORES =
  'nodes of two clusters share data, and each cluster grants its own locks: stop the nodes of the wrong cluster';

export class CoreLink {
  readonly #transport: PeerTransport;
  readonly #own: OwnCore | undefined;
  /** The cluster ID of each reachable core member. */
  readonly #nodes: Map<NodeId, number> = new Map();
  #turn = 0;
  /** Whether a core has been seen since this process started. */
  isKnown: boolean;

  constructor(transport: PeerTransport, own: OwnCore | undefined, log: Env['log']) {
    this.#transport = transport;
    this.#own = own?.advance === undefined ? undefined : own;
    this.isKnown = this.#own !== undefined;
    transport.receive(Channels.placements, (from, payload) => {
      const [theirs, ours] = [new ByteReader(payload).uint(), this.#own?.status.clusterId];
      if (ours !== undefined && theirs !== ours && ![...this.#nodes.values()].includes(theirs))
        log.warn(TWO_CORES, { ours, theirs });
      this.#nodes.set(from, theirs);
      this.isKnown = true;
    });
    transport.onReachable((peer, isReachable) => (isReachable ? this.#introduce(peer) : void this.#nodes.delete(peer)));
    if (this.#own !== undefined)
      transport.answer(Channels.placements, (_from, payload, reply) => void this.#answer(payload).then(reply));
  }

  /** Whether this process is a member of a core. */
  get isMember(): boolean {
    return this.#own !== undefined;
  }

  /** Whether this process is a member of one core, and shares data with a member of another. */
  get meetsAnother(): boolean {
    const own = this.#own?.status.clusterId;
    return own !== undefined && [...this.#nodes.values()].some((cluster) => cluster !== own);
  }

  /** Proposes records, and resolves with those that are now committed. After a rejection, the outcome is unknown. */
  async advance(records: readonly EpochRecord[]): Promise<readonly EpochRecord[]> {
    const own = this.#own?.status.clusterId;
    // If members of several cores share data, all use the core with the lowest ID.
    const least = Math.min(own ?? Number.POSITIVE_INFINITY, ...this.#nodes.values());
    if (own === least) return this.#own!.advance!(records);
    const nodes = [...this.#nodes].filter(([, cluster]) => cluster === least);
    if (nodes.length === 0) throw new Error('no node of the core can be reached');
    try {
      return await this.#ask(nodes[this.#turn % nodes.length]![0], records);
    } catch (error) {
      this.#turn += 1;
      throw error;
    }
  }

  #introduce(peer: NodeId): void {
    if (this.#own === undefined) return;
    const writer = new ByteWriter(8);
    writer.uint(this.#own.status.clusterId);
    this.#transport.send(peer, Channels.placements, 'urgent', writer.take());
  }

  async #ask(node: NodeId, records: readonly EpochRecord[]): Promise<readonly EpochRecord[]> {
    const writer = new ByteWriter(1024);
    writeEpochRecords(writer, records);
    const answer = await new Promise<ByteReader>((resolve, reject) =>
      this.#transport.request(node, Channels.placements, writer.take(), ASK_MS, (error, reply) =>
        reply === undefined ? reject(error) : resolve(new ByteReader(reply)),
      ),
    );
    if (!answer.boolean()) throw new Error(answer.text());
    return readEpochRecords(answer);
  }

  /** The response is a success flag, followed by the records or the reason for the failure. */
  async #answer(payload: Uint8Array): Promise<Uint8Array> {
    const writer = new ByteWriter(1024);
    try {
      const records = await this.#own!.advance!(readEpochRecords(new ByteReader(payload)));
      writer.boolean(true);
      writeEpochRecords(writer, records);
    } catch (error) {
      writer.boolean(false);
      writer.text(reasonOf(error));
    }
    return writer.take();
  }
}

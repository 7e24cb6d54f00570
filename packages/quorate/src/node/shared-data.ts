import type { ReadyOptions } from '@quorate/cluster/membership';
import type {
  AcceptedLoss,
  Channel,
  DataMetrics,
  DataNode,
  Presence,
  Session,
  StoreOptions,
  StoreTypes,
} from '@quorate/cluster/store';
import { ANY, guardMethods, refusingWith, rejects, throws } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';

/** The shared data API of a node: replicated stores, presence and pub/sub. It works without a leader. */
export interface Sharing {
  /**
   * Opens a replicated store. Every process can read and write every key. By default each process holds all the data;
   * with `replicas`, each key is stored on that many processes.
   *
   * @example
   * const visits = node.store('visits', { type: 'counter' });
   * await visits.add('/home');
   */
  store<K extends keyof StoreTypes = 'register', T = Json>(
    name: string,
    options?: StoreOptions & { readonly type?: K | undefined },
  ): StoreTypes<T>[K];
  /**
   * Creates a session, or resumes one from its `token`. Store calls in a session see what its earlier calls wrote and
   * read, even in another process.
   */
  session(token?: string | null): Session;
  /** Tracks who is present in a room, across all processes. */
  presence<T = Json>(room: string): Presence<T>;
  /** Opens a pub/sub channel, whose messages go to all subscribed processes. */
  channel<T = Json>(name: string): Channel<T>;
  /**
   * Waits until `members` processes are connected, including this one. By then this process has their data, and they
   * receive its writes. Use it when several processes start together.
   *
   * It has no time limit by default, and logs every ten seconds what is missing. With `timeoutMs`, it rejects with the
   * code `timed-out`.
   */
  ready(options?: ReadyOptions): Promise<void>;
  /** Returns this process's membership and replication statistics. */
  figures(): DataMetrics;
  /**
   * Moves this process's partitions to other processes, and waits until they also have its fully replicated data. Reads
   * and writes continue meanwhile. Unlike the handoff in `stop()`, it has no deadline and frees the local copies.
   *
   * Rejects if no process accepts data for 15 seconds, as during a network partition.
   */
  drain(): Promise<void>;
  /**
   * Gives up the data that is unavailable because the processes that had it are unreachable or have lost it. Until
   * then, reads of the affected keys reject. Afterwards they read as missing or with an older value, and can be
   * written again. If such a process returns with its disk, its data is merged back in.
   */
  acceptLoss(): AcceptedLoss;
}

const SIGNATURES = {
  // The node checks the options of a store.
  store: throws(ANY, ANY),
  session: throws(ANY),
  presence: throws(ANY),
  channel: throws(ANY),
  ready: rejects({ members: true, timeoutMs: true, signal: true }),
  figures: throws(),
  drain: rejects(),
  acceptLoss: throws(),
};
const refuse = refusingWith((method, objection) => new TypeError(`${method}: ${objection}`));

export function sharingOf(node: () => DataNode): Sharing {
  const sharing: Sharing = {
    store: (name, options) => node().store(name, options),
    session: (token) => node().session(token),
    presence: (room) => node().presence(room),
    channel: (name) => node().channel(name),
    ready: async (options) => node().ready(options),
    figures: () => node().figures,
    drain: () => node().drain(),
    acceptLoss: () => node().acceptLoss(),
  };
  return guardMethods(sharing, SIGNATURES, refuse);
}

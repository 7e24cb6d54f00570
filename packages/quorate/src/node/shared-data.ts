import type { ReadyOptions } from '@quorate/cluster/membership';
import type {
  Channel,
  DataFigures,
  DataNode,
  Presence,
  Session,
  StoreOptions,
  StoreTypes,
} from '@quorate/cluster/store';
import type { Json } from '@quorate/patterns/crdt';

/** What processes share that needs no leader. */
export interface Sharing {
  /** Data that all processes have, or, with `replicas`, some of them for each key. Each may read and change all of it. */
  store<K extends keyof StoreTypes = 'register', T = Json>(
    name: string,
    options?: StoreOptions & { readonly type?: K | undefined },
  ): StoreTypes<T>[K];
  /** For calls of stores that are to see what those before them have written and read, in whichever process: a new one, or one that goes on from its `token`. */
  session(token?: string | null): Session;
  /** Who is in a room, in whichever process. */
  presence<T = Json>(room: string): Presence<T>;
  /** Messages to all processes that listen. */
  channel<T = Json>(name: string): Channel<T>;
  /**
   * Resolves when so many processes are there, this one included, it has all that they had, and they get what is written here: for whoever starts several at once. Rejects with `timed-out` after `timeoutMs`
   * (default 30,000), saying who is there.
   */
  ready(options: ReadyOptions): Promise<void>;
  /** Numbers to watch, as this process has them: who is there, what was sent, compared, and found to differ. */
  figures(): DataFigures;
  /** Gives what this process keeps of stores with `replicas` to others, which go on reading and writing, and waits until they have all of the other stores. Before `stop`, when it is not to come back. Rejects when for 15 seconds nobody takes it, as in a cut. */
  drain(): Promise<void>;
}

export function sharingOf(node: () => DataNode): Sharing {
  return {
    store: (name, options) => node().store(name, options),
    session: (token) => node().session(token),
    presence: (room) => node().presence(room),
    channel: (name) => node().channel(name),
    ready: async (options) => node().ready(options),
    figures: () => node().figures,
    drain: () => node().drain(),
  };
}

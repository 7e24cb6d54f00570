/** The part of a pub/sub channel that the adapter uses. */
export interface PubSubChannel {
  publish(message: string): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<string>;
}

/** The part of a presence room that the adapter uses. */
export interface PresenceRoom {
  join(id: string): Promise<void>;
  leave(id: string): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<{
    readonly joined: readonly { readonly id: string }[];
    readonly left: readonly { readonly id: string }[];
  }>;
}

/** The part of a node, as returned by `startNode({ core: false })`, that the adapter uses. */
export interface SharedChannels {
  channel(name: string): PubSubChannel;
  presence(room: string): PresenceRoom;
}

/** True if the error means that the node was stopped or the shared channels were closed. */
export const hasEnded = (error: unknown): boolean => ['stopped', 'closed'].includes(Object(error).code);

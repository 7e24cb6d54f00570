import type { PresenceRoom, PubSubChannel } from './socket-io.ts';

/** @deprecated Use {@link PubSubChannel}. */
export type Heard = PubSubChannel;
/** @deprecated Use {@link PresenceRoom}. */
export type Rooms = PresenceRoom;

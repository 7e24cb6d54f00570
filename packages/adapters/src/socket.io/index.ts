export type { PresenceRoom, PubSubChannel, SharedChannels } from './shared-channels.ts';
export { type SocketIoOptions, socketIoAdapter } from './socket-io.ts';

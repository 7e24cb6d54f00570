export {
  type PresenceRoom,
  type PubSubChannel,
  type SharedChannels,
  type SocketIoOptions,
  socketIoAdapter,
} from './socket-io.ts';

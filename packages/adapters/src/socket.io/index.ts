export { type Heard, type Rooms, type SharedChannels, type SocketIoOptions, socketIoAdapter } from './socket-io.ts';

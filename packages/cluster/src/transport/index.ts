export { Channels } from './channels.ts';
export { TransportError, type TransportErrorCode } from './errors.ts';
export { BULK_QUEUED_BYTES_MAX } from './lanes.ts';
export { type MessageHandler, NodeTransport, type PeerStatus, type RequestHandler } from './node-transport.ts';
export type { BackoffOptions, TransportOptions } from './options.ts';
export type { Channel, ClientConnection, ClientHandler, Lane, PeerTransport } from './types.ts';

import type { NodeId } from './ballot.ts';

/** Send a message once the `persist` with ticket `after` is durable, or immediately if `after` is 0. */
export interface SendEffect<Message> {
  readonly kind: 'send';
  readonly to: NodeId;
  readonly message: Message;
  readonly after: number;
}

import type { Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { Json } from '@quorate/patterns/crdt';
import { Channels, type PeerTransport } from '../../transport/index.ts';
import type { Host } from '../host.ts';

/**
 * Lets the protocol gateways of different processes coordinate. A response never overtakes the writes that its process
 * made before it, as long as the connection stays open.
 */
export interface GatewayLink {
  /** The number of handlers in this process. */
  readonly handlerCount: number;
  /** Registers a handler for requests from other processes. It must not reject. */
  handle(handler: (request: Json) => Promise<Json>): Disposable;
  /** Resolves with one response per handler in that process. Rejects if it is unreachable or does not respond. */
  request(member: string, request: Json, timeoutMs: number): Promise<Json[]>;
  /** Runs anti-entropy. Resolves with whether this process now has all the data of these members. */
  syncWith(members: readonly string[]): Promise<boolean>;
}

const encode = (message: Json): Uint8Array => new TextEncoder().encode(JSON.stringify(message));
const decode = (payload: Uint8Array): Json => JSON.parse(new TextDecoder().decode(payload)) as Json;

/** Creates the link of one process. Requests share a lane with replication, which keeps the two in order. */
export function createGatewayLink(
  env: Pick<Env, 'tasks'>,
  transport: PeerTransport,
  host: Pick<Host, 'replicator' | 'pauses'>,
  idOf: (member: string) => NodeId,
): GatewayLink {
  const handlers = new Set<(request: Json) => Promise<Json>>();
  const respond = async (payload: Uint8Array): Promise<Uint8Array> => {
    const request = decode(payload);
    const responses = await Promise.all([...handlers].map((handler) => handler(request)));
    // The replicator sends its batch at the end of the turn, or after a pause once the peers have responded again.
    await new Promise<void>((resolve) => env.tasks.defer(resolve));
    if (host.pauses.over() !== undefined) {
      await host.pauses.over();
      await new Promise<void>((resolve) => env.tasks.defer(resolve));
    }
    return encode(responses);
  };
  // A malformed request gets no response.
  transport.answer(Channels.gateways, (_from, payload, reply) => void respond(payload).then(reply, () => {}));
  return {
    get handlerCount() {
      return handlers.size;
    },
    handle(handler) {
      handlers.add(handler);
      return { [Symbol.dispose]: () => void handlers.delete(handler) };
    },
    async request(member, request, timeoutMs) {
      const payload = await new Promise<Uint8Array>((resolve, reject) =>
        transport.request(idOf(member), Channels.gateways, encode(request), timeoutMs, (error, reply) =>
          reply === undefined ? reject(error) : resolve(reply),
        ),
      );
      return decode(payload) as Json[];
    },
    async syncWith(members) {
      const peers = [...host.replicator.reachable];
      const results = host.replicator.compareWithEach();
      return (await Promise.all(members.map((member) => results[peers.indexOf(idOf(member))]))).every(Boolean);
    },
  };
}

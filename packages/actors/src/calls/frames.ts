/** The wire format between processes: the JSON of a {@link Frame}, with a version. */
import { WireError } from '@quorate/cluster/wire';
import { ACTOR_KEY } from '../runtime/keys.ts';
import type { Request, Response } from '../runtime/messages.ts';

export interface Frame {
  readonly requests: [id: number, remainingMs: number, request: Request][];
  readonly responses: [id: number, response: Response][];
  isDirectoryChanged: boolean;
}

const VERSION = 1;
/** A generous estimate of everything in a message except its values. */
const ENVELOPE_BYTES = 200;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

export const encodeFrame = (frame: Frame): Uint8Array => encoder.encode(JSON.stringify({ version: VERSION, ...frame }));

/** Throws `WireError`, which closes the connection, unless the payload is a well-formed frame. */
export function decodeFrame(payload: Uint8Array): Frame {
  try {
    const frame = JSON.parse(decoder.decode(payload)) as Frame & { readonly version: number };
    const isValid =
      frame.version === VERSION &&
      frame.requests.every(([id, remainingMs, request]) => areNumbers(id, remainingMs) && isRequest(request)) &&
      frame.responses.every(([id, response]) => areNumbers(id) && isResponse(response));
    if (isValid) return frame;
  } catch {
    // A missing part ends up here, and is reported like a wrong one.
  }
  throw new WireError('unexpected', `expected a frame of actor messages in version ${VERSION}`);
}

const areNumbers = (...values: unknown[]): boolean => values.every(Number.isFinite);
const areStrings = (...values: unknown[]): boolean => values.every((value) => typeof value === 'string');

function isRequest(request: Request): boolean {
  if (!areStrings(request.actor) || !ACTOR_KEY.test(request.actor)) return false;
  switch (request.kind) {
    case 'read': {
      const { method, args, origin = '', poll } = request;
      if (poll === undefined) return areStrings(method, args, origin);
      return areStrings(method, args, poll.id, poll.digest ?? '', poll.version ?? '') && areNumbers(poll.waitMs);
    }
    case 'call': {
      const { method, args, id, key = '', chain = [], outer } = request;
      const isChain = chain.every(({ scheduler, actor, turn }) => areStrings(scheduler, actor) && areNumbers(turn));
      const numbers = [id.sequence, id.floor, id.after ?? 0, id.expiresAt, outer === undefined ? 0 : outer.until];
      return isChain && areStrings(method, args, id.caller, key) && areNumbers(...numbers);
    }
    case 'deliver':
      return request.messages.every(({ method, args, position }) => areStrings(method, args, position, request.sender));
    default:
      return false;
  }
}

const isResponse = (response: Response): boolean =>
  response.kind === 'retry' ? areStrings(response.why) : areStrings(response.outcome);

/** Estimates the encoded size of a message. */
export function sizeOf(message: Request | Response): number {
  if ('args' in message) return ENVELOPE_BYTES + message.args.length;
  if ('outcome' in message) return ENVELOPE_BYTES + message.outcome.length;
  if (message.kind === 'deliver')
    return message.messages.reduce((sum, { args }) => sum + ENVELOPE_BYTES + args.length, 0);
  return ENVELOPE_BYTES;
}

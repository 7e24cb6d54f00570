/** What Express and Fastify have in common: both work on the request and response of Node.js. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Admission } from '../admission.ts';
import type { RequestClaim } from '../completion.ts';
import { announcesBody } from '../request-body/uploads.ts';
import { NodeBuffer } from '../response/node-buffer.ts';
import { NodeRecorder } from '../response/node-recorder.ts';
import { isDisconnected } from '../response/node-response.ts';

export type Capture = NodeBuffer | NodeRecorder;

/** Intercepts the handler's response, and completes the claim with it. `wrapper` is the framework's own request. */
export const capture = (
  request: IncomingMessage,
  response: ServerResponse,
  claim: RequestClaim,
  wrapper?: object,
): Capture =>
  claim.isTransaction ? new NodeBuffer(request, response, claim) : new NodeRecorder(request, response, claim, wrapper);

/**
 * Whether the request became pointless during its admission: a timeout has already responded, or the client has left
 * and taken its upload with it. Nothing has been done, so this frees the key.
 */
export async function dropIfTooLate(
  request: IncomingMessage,
  response: ServerResponse,
  admission: NonNullable<Admission>,
): Promise<boolean> {
  const claim = 'claim' in admission ? admission.claim : undefined;
  const isBodyLost = claim !== undefined && isDisconnected(response) && mayLackBody(request, claim);
  if (!response.writableEnded && !isBodyLost) return false;
  await claim?.key.drop().catch(() => {});
  return true;
}

/**
 * After a disconnect, Node.js discards the unread part of a body. Over HTTP/2 the body then ends normally, which a
 * parser notices only from its declared length or from incomplete JSON.
 */
function mayLackBody({ headers, httpVersionMajor, readableEnded }: IncomingMessage, claim: RequestClaim): boolean {
  const isUnchecked =
    httpVersionMajor > 1 &&
    headers['content-length'] === undefined &&
    !/[/+]json\b/i.test(headers['content-type'] ?? '');
  return announcesBody(headers) && (claim.uploadRead !== undefined || !readableEnded || isUnchecked);
}

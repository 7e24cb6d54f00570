/**
 * Tells the error of a call that a handler made from an error that the handler created to choose its response.
 *
 * Frameworks copy the status of a thrown error into the response. A 429 that the handler creates means "nothing was
 * done". The 429 of another service says nothing about what the handler did before that call.
 */
import { fieldOf } from '@quorate/patterns/base';
import { isQuorateError } from '../../../runtime/errors/classify.ts';
import { isEngineError, nameOf } from '../../../runtime/errors/engine-error.ts';

/** Properties with which clients describe the remote exchange. */
const REMOTE_FIELDS = [
  // axios, got, ky, ofetch, superagent, Octokit and Google's clients
  ...['response', 'request', 'config', 'isAxiosError'],
  // Stripe, OpenAI, Anthropic, AWS, Twilio and Elasticsearch
  ...['raw', 'requestId', 'request_id', 'requestID', '$metadata', 'moreInfo', 'meta'],
  // undici, and wrappers around fetch()
  ...['body', 'responseBody', 'url', 'statusText'],
  // Sockets and database drivers
  ...['syscall', 'errno', 'severity'],
];
const CANCELLATIONS = ['AbortError', 'TimeoutError'];
const CAUSES_MAX = 4;

export function isFailedCall(error: unknown, causesLeft: number = CAUSES_MAX): boolean {
  if (typeof error !== 'object' || error === null) return false;
  // Our middleware sets a status on the errors with which it refuses a request.
  if (isQuorateError(error)) return !isEngineError(error) || fieldOf(error, 'status') === undefined;
  // The `response` of a NestJS exception is the body to send.
  const isNestException = typeof fieldOf(error, 'getStatus') === 'function';
  if (!isNestException && REMOTE_FIELDS.some((name) => fieldOf(error, name) !== undefined)) return true;
  if (typeof fieldOf(fieldOf(error, 'headers'), 'get') === 'function') return true;
  if (CANCELLATIONS.includes(nameOf(error)) || /^(?:UND_ERR|ECONN|ETIMEDOUT)/.test(String(fieldOf(error, 'code'))))
    return true;
  return causesLeft > 0 && isFailedCall(fieldOf(error, 'cause'), causesLeft - 1);
}

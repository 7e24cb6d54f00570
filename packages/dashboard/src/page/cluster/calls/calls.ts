/** HTTP requests from the dashboard to the node that serves it. */
import { tokenHeaders } from '../../access-token.ts';

/** The node responded with an error status. A write may still have been applied: see `describeWriteFailure`. */
export class ResponseError extends Error {
  override readonly name = 'ResponseError';
  readonly status: number;
  /** Quorate's error code, such as `permission-denied`. Responses of etcd's API have none. */
  readonly code: string | undefined;
  /** Whether a write was applied, if the node says so. */
  readonly outcome: string | undefined;
  constructor(status: number, message: string, code?: string, outcome?: string) {
    super(message);
    this.outcome = outcome;
    this.status = status;
    this.code = code;
  }
}

/** The response is missing or incomplete. */
class NoResponseError extends Error {
  override readonly name = 'NoResponseError';
}

/** etcd's message for a change that was rejected before it began, although its status is 503. */
const NOT_BEGUN = /^unhealthy cluster/;

/** etcd's message for an exceeded storage quota. */
const QUOTA_EXCEEDED = 'mvcc: database space exceeded';

/** Describes a failed write. After a timeout, a leader change or a lost response, the write may still take effect. */
export function describeWriteFailure(error: Error): string {
  if (error.message === QUOTA_EXCEEDED) return 'Failed: the storage quota is exceeded. See the alarm under Members.';
  const isOpen =
    error instanceof NoResponseError ||
    (error instanceof ResponseError &&
      error.status >= 500 &&
      error.outcome !== 'not-applied' &&
      !NOT_BEGUN.test(error.message));
  return isOpen
    ? `Outcome unknown: ${error.message}. The change may still take effect, so check before you retry.`
    : `Failed: ${error.message}`;
}

const TIMEOUT_MS = 10_000;

/** The base URL of the node's API. It is relative, so that it works behind a proxy with a path prefix. */
export const NODE = '..';

const EXPLANATIONS: Readonly<Record<string, string>> = {
  'permission denied':
    'Your user has no permission for these keys. An administrator can grant it to one of your roles.',
  'mvcc: required revision has been compacted': 'This revision has been compacted, so it can no longer be read.',
  'mvcc: required revision is a future revision': 'The cluster has not reached this revision yet.',
};

const explained = (message: string): string =>
  Object.hasOwn(EXPLANATIONS, message) ? EXPLANATIONS[message]! : message;

async function parseResponse(response: Response): Promise<unknown> {
  // A truncated body makes `json()` reject.
  if (response.ok) return response.json();
  const { message = `HTTP status ${response.status}`, code, outcome } = await response.json().catch(() => ({}));
  throw new ResponseError(
    response.status,
    explained(String(message).replace(/^etcdserver: /, '')),
    typeof code === 'string' ? code : undefined,
    outcome,
  );
}

export async function read<T>(path: string, timeoutMs: number = TIMEOUT_MS): Promise<T> {
  return (await parseResponse(
    await fetch(`${NODE}/${path}`, { headers: tokenHeaders(), signal: AbortSignal.timeout(timeoutMs) }),
  )) as T;
}

/** Sends a JSON body. The default timeout of 20 s allows for slow membership changes. */
export async function post<T>(path: string, body: object, timeoutMs: number = 2 * TIMEOUT_MS): Promise<T> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const response = await fetch(`${NODE}/${path}`, {
      method: 'POST',
      headers: tokenHeaders(),
      body: JSON.stringify(body),
      signal,
    });
    return (await parseResponse(response)) as T;
  } catch (error) {
    throw error instanceof ResponseError ? error : new NoResponseError('the node did not respond', { cause: error });
  }
}

/** Calls etcd's JSON API, which encodes bytes as base64 and 64-bit numbers as strings, and omits empty fields. */
export function call<T>(path: string, body: object): Promise<T> {
  return post(`v3/${path}`, body, TIMEOUT_MS);
}

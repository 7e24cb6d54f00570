/** What this page asks its node for, and the node's reasons when it refuses. */

/** A call that had an answer: no. Of a change that may be less than the whole truth: see `failureOf`. */
export class Refused extends Error {
  override readonly name = 'Refused';
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** A call whose answer has not come, or not all of it. */
class Unanswered extends Error {
  override readonly name = 'Unanswered';
}

/** What a cluster says before it has begun with a change, although the same may succeed later. */
const NOT_BEGUN = /^unhealthy cluster/;

/** In etcd's words. */
const NO_ROOM = 'mvcc: database space exceeded';

/** For whoever has asked for a change. One that has run out of time, or has lost its leader or its answer, may still take effect. */
export function failureOf(error: Error): string {
  if (error.message === NO_ROOM) return 'Not done: the cluster has no room left. See the alarm under Members.';
  const isOpen =
    error instanceof Unanswered || (error instanceof Refused && error.status >= 500 && !NOT_BEGUN.test(error.message));
  return isOpen
    ? `It may have been done, or may still be: ${error.message}. Look before you rely on either.`
    : `Not done: ${error.message}`;
}

const TIMEOUT_MS = 10_000;

/** From the folder above the page's: wherever a proxy has put both. */
export const NODE = '..';

async function answerOf(response: Response): Promise<unknown> {
  // An answer that breaks off is none.
  if (response.ok) return response.json();
  const { message = `it answers ${response.status}` } = await response.json().catch(() => ({}));
  throw new Refused(response.status, String(message).replace(/^etcdserver: /, ''));
}

export async function read<T>(path: string, timeoutMs: number = TIMEOUT_MS): Promise<T> {
  return (await answerOf(await fetch(`${NODE}/${path}`, { signal: AbortSignal.timeout(timeoutMs) }))) as T;
}

/** A change that takes its time. */
export async function post<T>(path: string, body: object, timeoutMs: number = 2 * TIMEOUT_MS): Promise<T> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const response = await fetch(`${NODE}/${path}`, { method: 'POST', body: JSON.stringify(body), signal });
    return (await answerOf(response)) as T;
  } catch (error) {
    throw error instanceof Refused ? error : new Unanswered('the node has not answered', { cause: error });
  }
}

/** One of etcd's calls, as JSON: keys and values in base64, large numbers as text, and nothing where there is nothing. */
export function call<T>(path: string, body: object): Promise<T> {
  return post(`v3/${path}`, body, TIMEOUT_MS);
}

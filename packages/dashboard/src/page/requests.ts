/** Requests go to the page's own path and differ only in their query, so the page works wherever it is mounted. */
import type { Action, Failure, Params, Session, View } from '../views.ts';
import { tokenHeaders } from './access-token.ts';
import type { Route } from './views/route.ts';

/** Longer than the server's own timeouts, which have better messages. */
const TIMEOUT_MS = 45_000;

/** The server has refused a request, has failed, or has not responded. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  readonly isOutcomeUnknown: boolean;

  constructor({ message, isOutcomeUnknown = false }: Failure) {
    super(message);
    this.isOutcomeUnknown = isOutcomeUnknown;
  }
}

export async function request<T>(method: 'GET' | 'POST', query: Params): Promise<T> {
  const response = await fetch(`${location.origin}${location.pathname}?${new URLSearchParams(query)}`, {
    method,
    headers: { 'x-quorate-dashboard': '1', ...tokenHeaders() },
    redirect: 'manual',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new RequestError({ message: 'The dashboard’s server did not respond.', isOutcomeUnknown: true });
  });
  if (response.type === 'opaqueredirect' || response.status === 401)
    throw new RequestError({ message: 'You are not signed in. Reload the page to sign in.' });
  const body = await response.json().catch(() => undefined);
  if (response.ok && body !== undefined) return body;
  const unexpected = { message: `Unexpected response with HTTP status ${response.status}.`, isOutcomeUnknown: true };
  throw new RequestError(typeof body?.message === 'string' ? body : unexpected);
}

export const fetchSession = (): Promise<Session> => request('GET', { api: 'session' });

export const fetchView = ({ section, params }: Route): Promise<View> =>
  request('GET', { ...params, api: 'view', section });

/** Runs an action, and returns a sentence about its effect. */
export async function runAction(section: string, { name, params }: Action): Promise<string> {
  return (await request<{ message: string }>('POST', { ...params, api: 'action', section, action: name })).message;
}

/** Requests go to the page's own path and differ only in their query, so the page works wherever it is mounted. */
import type { Action, Failure, Params, Preview, Session, View } from '../views.ts';
import { tokenHeaders } from './access-token.ts';
import type { Route } from './views/route.ts';

/** Longer than the server's own timeouts, which have better messages. */
const TIMEOUT_MS = 45_000;

/** Longer parameters of an action are sent only in the body, because servers and proxies limit the URL. */
const QUERY_VALUE_LENGTH_MAX = 200;

/** The server has refused a request, has failed, or has not responded. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  readonly isOutcomeUnknown: boolean;
  /** The field whose input is invalid. */
  readonly field: string | undefined;
  /** Whether the target is not as the page has shown it, so that the same request would be refused again. */
  readonly isConflict: boolean;

  constructor({ message, field, isOutcomeUnknown = false }: Failure, status?: number) {
    super(message);
    this.field = field;
    this.isConflict = status === 409;
    this.isOutcomeUnknown = isOutcomeUnknown;
  }
}

export async function request<T>(method: 'GET' | 'POST', query: Params, data?: Params): Promise<T> {
  const response = await fetch(`${location.origin}${location.pathname}?${new URLSearchParams(query)}`, {
    method,
    headers: { 'x-quorate-dashboard': '1', ...tokenHeaders() },
    body: data === undefined ? null : JSON.stringify(data),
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
  throw new RequestError(typeof body?.message === 'string' ? body : unexpected, response.status);
}

export const fetchSession = (): Promise<Session> => request('GET', { api: 'session' });

export const fetchView = ({ section, params }: Route): Promise<View> =>
  request('GET', { ...params, api: 'view', section });

export const fetchFullText = async ({ section, params }: Route, digest: string): Promise<string> =>
  (await request<{ text: string }>('GET', { ...params, api: 'value', section, digest })).text;

function post<T>(api: string, section: string, { name, params }: Action, input: Params): Promise<T> {
  const target = Object.entries(params).filter(([, value]) => value.length <= QUERY_VALUE_LENGTH_MAX);
  return request('POST', { ...Object.fromEntries(target), api, section, action: name }, { ...params, ...input });
}

/** Runs an action, and returns a sentence about its effect. `input` is what the user has entered or selected. */
export const runAction = async (section: string, action: Action, input: Params): Promise<string> =>
  (await post<{ message: string }>('action', section, action, input)).message;

export const fetchPreview = (section: string, action: Action, input: Params): Promise<Preview> =>
  post('preview', section, action, input);

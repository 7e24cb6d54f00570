/** Ends the claim of a request once its response is known. That happens before the response is sent. */
import type { Claim } from '../../../features/once/claims.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { messageOf } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import type { Exchange } from './exchange.ts';
import { COMMIT_FAILED, INTERRUPTED, RETRY_COMMIT, TOO_LARGE } from './problems.ts';
import type { UploadRead } from './request-body/uploads.ts';
import {
  type HeaderList,
  type HttpResponse,
  invitesRetry,
  withoutPreset,
  withPreset,
} from './response/http-response.ts';
import type { StoreLimit } from './response/store-limit.ts';
import { storedForm } from './response/stored-response.ts';

/** The right to run a request's handler. Like `Exchange`, it must not refer to the request or the response. */
export interface RequestClaim {
  readonly key: Claim;
  /** False for a transaction of a request without an `Idempotency-Key`. */
  readonly hasKey: boolean;
  /** Whether to end it with `commitResponse` instead of `storeResponse`. */
  readonly isTransaction: boolean;
  /** Calls the rest of the middleware chain. */
  run<T>(handler: () => T): T;
  readonly exchange: Exchange;
  readonly warnings: Warnings;
  readonly limit: StoreLimit;
  readonly bodyMaxBytes: number;
  /** How long the response may take after its client has left. */
  readonly orphanMs: number;
  readonly keepsAll: boolean;
  readonly preset: HeaderList;
  readonly uploadRead?: (() => UploadRead | undefined) | undefined;
}

function keep({ key, limit, bodyMaxBytes, preset, uploadRead }: RequestClaim, response: HttpResponse): Promise<void> {
  const upload = uploadRead?.();
  const fallback = storedForm({ ...TOO_LARGE, upload });
  const fits = response === INTERRUPTED || response.body.length <= bodyMaxBytes;
  if (!fits) return key.keep(fallback, fallback);
  return limit.run(response.body.length, () =>
    key.keep(storedForm({ ...withoutPreset(preset, response), upload }), fallback),
  );
}

/**
 * Stores the response, or frees the key if the response invites a retry. Never rejects: the work is done, so the client
 * gets its response even if no retry will.
 */
export async function storeResponse(claim: RequestClaim, response: HttpResponse): Promise<void> {
  const { key, keepsAll, preset, exchange, warnings } = claim;
  const isRetryInvited = invitesRetry(withoutPreset(preset, response));
  const isFailedCall = isRetryInvited && !keepsAll && exchange.thrown === 'failed-call';
  if (isFailedCall)
    warnings.once(
      'QUORATE_IDEMPOTENCY',
      `a handler threw the error of a call that it made, which became a ${response.status}. It may have done some work, so retries with its key get 500: if it has done nothing, catch the error and send that status yourself`,
    );
  let ending: Promise<void>;
  if (isFailedCall || (isRetryInvited && exchange.hasTimedOut)) ending = keep(claim, INTERRUPTED);
  else ending = isRetryInvited && !keepsAll ? key.drop() : keep(claim, response);
  await ending.catch(() => {});
}

/**
 * Commits the request's transaction together with a successful response, and otherwise rolls it back. Returns the
 * response to send, which is an error if the commit fails. Never rejects.
 */
export async function commitResponse(claim: RequestClaim, response: HttpResponse): Promise<HttpResponse> {
  const { key, hasKey, preset, exchange, warnings } = claim;
  if (response.status >= 400 || exchange.thrown !== undefined) {
    await key.drop(invitesRetry(response) ? undefined : new Error(`the request failed with ${response.status}`));
    // An error handler may have responded with a success, which would acknowledge work that is now undone.
    return response === INTERRUPTED || response.status < 300 ? withPreset(preset, COMMIT_FAILED) : response;
  }
  try {
    await (hasKey ? keep(claim, response) : key.keep(''));
    return response;
  } catch (error) {
    // The framework's error handler cannot see this, because the handler has already responded.
    const message = `the transaction of a request failed after its handler had responded: ${messageOf(error)}`;
    warnings.once('QUORATE_IDEMPOTENCY', message);
    return withPreset(preset, hasKey && isTransient(error) ? RETRY_COMMIT : COMMIT_FAILED);
  }
}

/** Ends the claim of a request whose response is incomplete. Some of its work may have been done. */
export const abandon = (claim: RequestClaim): Promise<unknown> =>
  (claim.isTransaction ? commitResponse : storeResponse)(claim, INTERRUPTED);

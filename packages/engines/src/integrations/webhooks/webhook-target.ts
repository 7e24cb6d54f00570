/** Delivers outbox messages over HTTP, signed according to Standard Webhooks 1.0: https://www.standardwebhooks.com. */
import { createHmac } from 'node:crypto';
import { reasonOf } from '@quorate/patterns/base';
import { retryAfterMs } from '@quorate/patterns/resilience';
import { type Deliver, type Delivery, outgoingIdOf } from '../../features/outbox/delivery.ts';
import { EngineError, invalid, shown, shownAddress } from '../../runtime/errors/engine-error.ts';
import { discardBody } from '../../runtime/handlers/outcome.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkFunction, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { toJsonText } from '../../runtime/values/to-json.ts';
import { Warnings } from '../../runtime/warnings.ts';
import {
  guardedFetch,
  isPrivateAddress,
  PrivateAddressError,
  refusePrivateHost,
  type WebhookFetch,
} from './public-fetch.ts';

export type { WebhookFetch };

/** The destination of a webhook. */
export interface WebhookReceiver {
  /** The HTTP or HTTPS URL. A user name and password in it are sent as `Authorization: Basic`. Required. */
  readonly url: string;
  /**
   * The signing secret: `whsec_` followed by 24 to 64 bytes in base64. To rotate it, pass several; each adds a
   * signature.
   */
  readonly secret: string | readonly string[];
  /** The function that sends the request. It is called without `this`. Defaults to the global `fetch`. */
  readonly fetch?: WebhookFetch;
  /**
   * Whether `url` may lead to a loopback, link-local or private address. Default true for a fixed receiver, and false for
   * one that is chosen per message.
   *
   * If it is false, Quorate checks the address that it connects to, and uses no proxy. With your own `fetch`, it can
   * only check what the name resolves to beforehand, so that function must check its own connections.
   */
  readonly allowPrivateAddresses?: boolean;
}

const RECEIVER: Names<WebhookReceiver> = { url: true, secret: true, fetch: true, allowPrivateAddresses: true };

const publicFetch = guardedFetch(isPrivateAddress);

const HINTS = new Map([
  ['fetch failed: Error', ' (fetch reports HTTP status 407 this way)'],
  ['fetch failed: bad response', ' (fetch reports an unexpected 100 Continue this way: pass another { fetch })'],
]);

/**
 * Creates a delivery function for `outbox.relay()` or `stream.consume()` that sends Standard Webhooks. It posts
 * each body as JSON, signed, with the headers `webhook-id`, `webhook-timestamp` and `webhook-signature`.
 *
 * Status 2xx counts as delivered, and 410 dead-letters the message immediately. Other statuses are retried, honouring
 * `Retry-After`.
 *
 * @param to The receiver, or a function that returns the receiver of each message. A message whose
 * receiver has a private address is then dead-lettered, unless that sets `allowPrivateAddresses`.
 * @example
 * void shared.outbox().relay(webhookTarget({ url: 'https://example.com/hooks', secret }));
 */
export function webhookTarget<M = unknown>(
  to: WebhookReceiver | ((delivery: Delivery<M>) => WebhookReceiver | Promise<WebhookReceiver>),
): Deliver<M> {
  // biome-ignore lint/complexity/noArguments: the signature must keep rejecting a second argument
  if (Object.keys(arguments[1] ?? {}).length > 0)
    throw invalid('webhookTarget() takes only a receiver: pass options to relay()');
  // A fixed receiver is validated now instead of at the first delivery.
  if (typeof to !== 'function') checkReceiver(to);
  return async (delivery) => {
    const { body, signal } = delivery;
    const id = outgoingIdOf(delivery);
    const receiver = typeof to === 'function' ? await to(delivery) : to;
    const { url: given, keys } = checkReceiver(receiver);
    const allowsPrivate = receiver.allowPrivateAddresses ?? typeof to !== 'function';
    const fetch = receiver.fetch ?? (allowsPrivate ? (globalThis.fetch as WebhookFetch) : publicFetch);
    if (!allowsPrivate && receiver.fetch !== undefined) await refusePrivateHost(given);
    const { url, login } = withoutLogin(given);
    const timestamp = String(Math.floor(processEnv().clock.wall() / 1000));
    const text = toJsonText(body);
    const headers = {
      ...login,
      'content-type': 'application/json',
      'webhook-id': id,
      'webhook-timestamp': timestamp,
      'webhook-signature': keys.map((key) => signature(key, id, timestamp, text)).join(' '),
    };
    const { host, href } = new URL(url);
    let status: number;
    let delayMs: number | undefined;
    try {
      // Redirects are not followed, because a signed message is meant for this receiver only.
      const response = await fetch(url, { method: 'POST', headers, body: text, signal, redirect: 'manual' });
      status = response.status;
      delayMs = retryAfterMs(response, () => processEnv().clock.wall());
      // Not awaited, because cancelling waits for any clone of the body, which may never be read.
      void discardBody(response);
    } catch (cause) {
      if (cause instanceof PrivateAddressError) throw cause;
      // node-fetch quotes the URL, whose path may be a secret.
      const why = reasonOf(cause).replaceAll(href, host);
      const hint = HINTS.get(why) ?? '';
      throw new EngineError('unavailable', `delivery to ${host} failed: ${why}${hint}`, { cause });
    }
    if (status >= 200 && status < 300) return;
    const details = delayMs === undefined ? {} : { retryAfterMs: delayMs };
    throw new EngineError(
      status === 410 ? 'refused' : 'unavailable',
      `${host} responded with HTTP status ${status}`,
      details,
    );
  };
}

export const signature = (key: Uint8Array, id: string, timestamp: string, text: string): string =>
  `v1,${createHmac('sha256', key).update(`${id}.${timestamp}.${text}`).digest('base64')}`;

function checkReceiver(receiver: WebhookReceiver): { url: string; keys: Buffer[] } {
  checkKnown('webhookTarget', receiver, RECEIVER);
  const { url, secret, fetch, allowPrivateAddresses = false } = receiver ?? {};
  if (!URL.canParse(url) || !/^https?:/i.test(url))
    throw invalid(`url must be an http or https URL, not ${shownAddress(url)}`);
  if (fetch !== undefined) checkFunction('fetch', fetch);
  if (typeof allowPrivateAddresses !== 'boolean')
    throw invalid(`allowPrivateAddresses must be true or false, not ${shown(allowPrivateAddresses)}`);
  const keys = [secret].flat().map((each) => keyOf(each, url));
  if (keys.length === 0) throw invalid('secret must contain at least one secret');
  return { url, keys };
}

/**
 * Moves credentials into a header. `fetch` rejects a URL with a password and quotes it in its error, which would be
 * stored with the message.
 */
function withoutLogin(given: string): { url: string; login?: { authorization: string } } {
  const url = new URL(given);
  if (url.username === '' && url.password === '') return { url: given };
  // The URL parser has escaped all non-ASCII characters, so each character is one byte.
  const bytes = `${url.username}:${url.password}`.replace(/%([0-9a-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  [url.username, url.password] = ['', ''];
  return { url: url.href, login: { authorization: `Basic ${btoa(bytes)}` } };
}

/** Errors never quote the secret, because they may be logged. */
function keyOf(secret: unknown, url: string): Buffer {
  if (typeof secret === 'string' && /^wh[sp]k_/.test(secret))
    throw invalid('secret must be a symmetric secret (whsec_), not an asymmetric key');
  const key = typeof secret === 'string' ? Buffer.from(secret.replace(/^whsec_/, ''), 'base64') : Buffer.alloc(0);
  if (key.length < 24 || key.length > 64)
    throw invalid(
      'secret must be whsec_ followed by 24 to 64 bytes in base64: generate them with openssl rand -base64 32',
    );
  if (!/^(whsec_)?[A-Za-z\d+/]+=*\s*$/.test(secret as string)) warnOfSecret(new URL(url).host);
  return key;
}

function warnOfSecret(host: string): void {
  const message = `the webhook secret for ${host} is not valid base64, so the receiver may reject it or derive a different key`;
  // A target belongs to no coordinator, so this goes to the process.
  new Warnings().once('QUORATE_WEBHOOK', message, { scope: globalThis });
}

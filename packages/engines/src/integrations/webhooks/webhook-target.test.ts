import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import type { Delivery } from '../../features/outbox/delivery.ts';
import { webhookTarget } from './index.ts';
import { signature, type WebhookFetch } from './webhook-target.ts';

const secret = 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw';
const { signal } = new AbortController();
const message: Delivery<unknown> = { id: 'm1', key: 'ann', body: { total: 20 }, position: 1, attempt: 1, signal };
type Sent = Parameters<WebhookFetch>;

/** A receiver that responds with these statuses in turn. */
function receiver(...statuses: number[]): { sent: Sent[]; fetch: WebhookFetch } {
  const sent: Sent[] = [];
  return {
    sent,
    async fetch(...parameters) {
      sent.push(parameters);
      return { status: statuses.shift()! };
    },
  };
}

test('matches the signature of the published example', () => {
  const key = Buffer.from('MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', 'base64');
  const signed = signature(key, 'msg_p5jXN8AQM9LWM0D4loKWxJek', '1614265330', '{"test": 2432232314}');
  expect(signed).toBe('v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=');
});

test('posts the body as JSON, signed with each secret over its id and timestamp', async () => {
  const { sent, fetch } = receiver(204);
  const other = `whsec_${Buffer.alloc(32, 1).toString('base64')}`;
  await webhookTarget(async ({ key }) => ({
    url: `https://${key}.example/in`,
    secret: [secret, other],
    fetch,
    allowPrivateAddresses: true,
  }))(message);
  const [url, { method, headers, body }] = sent[0]!;
  expect([url, method, body, headers['webhook-id']]).toEqual(['https://ann.example/in', 'POST', '{"total":20}', 'm1']);
  const sign = (text: string): string =>
    signature(Buffer.from(text.slice(6), 'base64'), 'm1', headers['webhook-timestamp']!, body);
  expect(headers['webhook-signature']).toBe(`${sign(secret)} ${sign(other)}`);
  expect(Math.abs(Date.now() / 1000 - Number(headers['webhook-timestamp']))).toBeLessThan(60);
});

test('succeeds only with 2xx, and fails permanently with 410', async () => {
  const { fetch } = receiver(200, 500, 302, 410);
  const deliver = webhookTarget({ url: 'https://a.example/?token=x', secret, fetch });
  await deliver(message);
  await expect(deliver(message)).rejects.toMatchObject({
    message: 'a.example responded with HTTP status 500',
    retryable: true,
  });
  await expect(deliver(message)).rejects.toMatchObject({
    message: 'a.example responded with HTTP status 302',
    retryable: true,
  });
  await expect(deliver(message)).rejects.toMatchObject({
    message: 'a.example responded with HTTP status 410',
    retryable: false,
  });
});

test('moves credentials from the URL into a header, because fetch rejects them there', async () => {
  const { sent, fetch } = receiver(200, 200);
  await webhookTarget({ url: 'https://ann:p%40ß%@a.example/in?x=1', secret, fetch })(message);
  await webhookTarget({ url: 'https://a.example', secret, fetch })(message);
  expect(sent.map(([url, { headers }]) => [url, headers['authorization']])).toEqual([
    ['https://a.example/in?x=1', `Basic ${Buffer.from('ann:p@ß%').toString('base64')}`],
    ['https://a.example', undefined],
  ]);
});

test('reports why a receiver is unreachable, which fetch hides in the cause', async () => {
  const fetch = () => Promise.reject(new TypeError('fetch failed', { cause: new Error('no route') }));
  const delivered = webhookTarget({ url: 'https://a.example', secret, fetch })(message);
  await expect(delivered).rejects.toThrow('delivery to a.example failed: fetch failed: no route');
});

test('accepts 2xx even if the body has been read or cloned, or is a Node.js stream', async () => {
  const [read, body] = [new Response('fine'), Readable.from(['fine'])];
  await read.text();
  for (const answer of [read, new Response(new ReadableStream()).clone(), { status: 200, body: body as never }])
    await expect(
      webhookTarget({ url: 'https://a.example', secret, fetch: async () => answer })(message),
    ).resolves.toBeUndefined();
  expect(body.destroyed).toBe(true);
});

test('rejects an invalid receiver immediately, without quoting secrets', () => {
  const told = (receiver: unknown) => () => webhookTarget(receiver as never);
  expect(told({ url: 'a.example', secret })).toThrow("url must be an http or https URL, not 'a.example'");
  expect(told({ url: 'https://ann:p@ssword@a.example:x', secret })).toThrow("not 'https://…@a.example:x'");
  expect(told({ url: 'ann:password@a.example', secret })).toThrow("not '…@a.example'");
  expect(told({ url: 'https://a.example', secret: 'secret' })).toThrow(
    /^secret must be whsec_ followed by 24 to 64 bytes/,
  );
  expect(told({ url: 'https://a.example', secret: secret.replace('whsec', 'whsk') })).toThrow('an asymmetric key');
  expect(told({ url: 'https://a.example' })).toThrow(/^secret must be/);
  expect(told({ url: 'https://a.example', secret, key: 1 })).toThrow('key');
});

test.each([
  [{ 'retry-after': '120' }, 120_000],
  [{ 'retry-after': 'Wed, 21 Oct 2015 07:28:30 GMT', date: 'Wed, 21 Oct 2015 07:28:00 GMT' }, 30_000],
  [{ 'retry-after': 'soon' }, undefined],
])('passes the delay from the response headers %o to the relay', async (headers, retryAfterMs) => {
  const fetch = async () => new Response(null, { status: 429, headers });
  const delivered = webhookTarget({ url: 'https://a.example', secret, fetch })(message);
  await expect(delivered).rejects.toMatchObject({ retryable: true, retryAfterMs });
});

test.each([
  ['a phrase that is long enough to give twenty-four bytes', 1],
  [`whsec_${btoa('x'.repeat(32))}`, 0],
])('the secret %s causes %i warnings', (given, count) => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  for (const path of 'ab') webhookTarget({ url: `https://warned-${count}.example/${path}`, secret: given });
  expect(warn).toHaveBeenCalledTimes(count);
  warn.mockRestore();
});

test('names the host in errors, but not the path', async () => {
  const fetch: WebhookFetch = (url) => Promise.reject(new Error(`request to ${url} failed`));
  const deliver = webhookTarget({ url: 'https://shop.example/hooks/token', secret, fetch });
  await expect(deliver(message)).rejects.toThrow(/request to shop.example failed$/);
});

test('refuses options after the receiver', () => {
  expect(() => Reflect.apply(webhookTarget, undefined, [() => ({}), { attemptsMax: 3 }])).toThrow(
    'pass options to relay()',
  );
});

test.each([
  ['', '407'],
  ['bad response', '100 Continue'],
])('explains the fetch failure "%s"', async (words, hint) => {
  const fetch = (): Promise<never> => Promise.reject(new TypeError('fetch failed', { cause: new Error(words) }));
  await expect(webhookTarget({ url: 'https://shop.example/', secret, fetch })(message)).rejects.toThrow(hint);
});

import { expect, test } from 'vitest';
import {
  ERROR_DETAILS_MAX_BYTES,
  errorDetailsOf,
  errorFromDetails,
  formatErrorDetails,
  parseErrorDetails,
} from './error-details.ts';

class PaymentError extends Error {
  readonly code = 'declined';
}

function chargeCard(message = 'the card was declined', cause: unknown = new TypeError('no limit')): Error {
  return new PaymentError(message, { cause });
}

test('details keep the class name, message, code, stack and causes', () => {
  expect(errorDetailsOf(chargeCard())).toEqual({
    name: 'PaymentError',
    message: 'the card was declined',
    code: 'declined',
    stack: expect.stringContaining('at chargeCard'),
    cause: { name: 'TypeError', message: 'no limit', stack: expect.stringContaining('TypeError') },
  });
});

test('details survive storage and a rebuilt error unchanged', () => {
  const details = errorDetailsOf(new AggregateError([chargeCard(), 'text'], 'both failed'));
  expect(details.errors).toHaveLength(2);
  expect(parseErrorDetails(JSON.stringify(details))).toEqual(details);
  expect(errorDetailsOf(errorFromDetails(details)).errors![0]).toEqual(details.errors![0]);
});

test('a rebuilt error does not reveal its stack to JSON.stringify', () => {
  expect(JSON.stringify(errorFromDetails(errorDetailsOf(chargeCard())))).toBe('{"code":"declined"}');
});

test.each(['x', '😀', '\u0001'])('a long chain of long messages of %j fits the limit and keeps its frames', (text) => {
  let error = chargeCard();
  for (let depth = 0; depth < 20; depth++) error = chargeCard(text.repeat(50_000), error);
  const details = errorDetailsOf(error);
  expect(Buffer.byteLength(JSON.stringify(details))).toBeLessThanOrEqual(ERROR_DETAILS_MAX_BYTES);
  expect(details.stack).toContain('at chargeCard');
});

test('any thrown value can be described', () => {
  const cyclic = new Error('a\0b\ud800');
  cyclic.cause = cyclic;
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const messages = [undefined, 'text', { status: 7 }, cyclic, proxy].map((each) => errorDetailsOf(each).message);
  expect(messages).toEqual(['undefined', 'text', '{"status":7}', 'a\uFFFDb\uFFFD', 'an object that cannot be shown']);
});

test.each([undefined, null, '', '{', '7', '{"name":1}'])('the stored value %j counts as no details', (stored) => {
  expect(parseErrorDetails(stored)).toBeUndefined();
});

test('formatted details show each error with its code and its frames', () => {
  expect(formatErrorDetails(errorDetailsOf(chargeCard()))).toMatch(
    /^PaymentError \[declined\]: the card was declined\n +at chargeCard.*\nCaused by TypeError: no limit\n +at /s,
  );
});

test('the first stored form can be read', () => {
  const stored =
    '{"name":"PaymentError","message":"declined","code":402,"stack":"Error: declined\\n    at pay (pay.js:1:7)","cause":{"name":"AggregateError","message":"","errors":[{"name":"Error","message":"refused","code":"ECONNREFUSED"}]}}';
  expect(parseErrorDetails(stored)).toEqual(JSON.parse(stored));
});

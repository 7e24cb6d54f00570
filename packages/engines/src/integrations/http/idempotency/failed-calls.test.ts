import { ResilienceError } from '@quorate/patterns/resilience';
import { expect, test } from 'vitest';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { isFailedCall } from './failed-calls.ts';

const error = (fields: object): Error => Object.assign(new Error('failed'), fields);

test.each([
  ['axios', error({ isAxiosError: true, status: 429, response: {} })],
  ['got', error({ response: { statusCode: 503 } })],
  ['Stripe', error({ statusCode: 429, raw: {}, headers: {} })],
  ['OpenAI', error({ status: 429, headers: new Headers() })],
  ['AWS', error({ $metadata: { httpStatusCode: 503 } })],
  ['undici', error({ code: 'UND_ERR_RESPONSE', statusCode: 429 })],
  ['fetch', new TypeError('fetch failed', { cause: error({ code: 'ECONNREFUSED' }) })],
  ['a timeout', new DOMException('too slow', 'TimeoutError')],
  ['a wrapped client error', error({ statusCode: 503, cause: error({ response: {} }) })],
  ['a coordinator', new EngineError('rate-limited', 'slow down')],
  ['a circuit breaker', error({ name: ResilienceError.name })],
])('the error of %s is a failed call', (_, thrown) => {
  expect(isFailedCall(thrown)).toBe(true);
});

test.each([
  ['an error with a status', error({ statusCode: 429, headers: { 'retry-after': '1' } })],
  ['an error of http-errors', error({ status: 503, expose: false })],
  ['a NestJS exception', error({ status: 429, response: 'slow down', getStatus() {} })],
  ['a refusal of our middleware', Object.assign(new EngineError('unavailable', 'down'), { status: 503 })],
  ['a string', 'busy'],
])("%s is the handler's own choice", (_, thrown) => {
  expect(isFailedCall(thrown)).toBe(false);
});

import { expect, test } from 'vitest';
import { reasonOf } from '../index.ts';

const refused = Object.assign(new Error('connect ECONNREFUSED 127.0.0.1:80'), { code: 'ECONNREFUSED' });
const itself = new Error('round');
itself.cause = itself;
const answer = { status: 402, request: {} };
answer.request = { answer };

test.each<[string, unknown, string]>([
  ['an error', new Error('no paper'), 'no paper'],
  ['what fetch throws', new TypeError('fetch failed', { cause: refused }), `fetch failed: ${refused.message}`],
  [
    'a cause that the message already includes',
    new Error(`db: ${refused.message}`, { cause: refused }),
    `db: ${refused.message}`,
  ],
  ['several addresses', new AggregateError([refused, new Error('b')]), `${refused.message}, b`],
  ['an error without a message', new TypeError(), 'TypeError'],
  ['only a code', { code: 'ETIMEDOUT' }, 'ETIMEDOUT'],
  ['an object', { status: 402 }, '{"status":402}'],
  ['an object that contains itself', answer, '{"status":402}'],
  ['an object with a BigInt', { token: 7n }, '{"token":"7"}'],
  ['a response', new Response(null, { status: 402 }), 'status 402'],
  ['a SuppressedError', { name: 'SuppressedError', suppressed: 'no paper', error: 'jam' }, 'no paper, then jam'],
  ['text', 'no paper', 'no paper'],
  ['nothing', undefined, 'undefined'],
  ['null', null, 'null'],
  ['a symbol', Symbol('s'), 'Symbol(s)'],
  ['an object that cannot be converted to a string', Object.create(null), 'an object that cannot be shown'],
  ['an error that causes itself', itself, 'round'],
])('the reason of %s', (_what, thrown, reason) => {
  expect(reasonOf(thrown)).toBe(reason);
});

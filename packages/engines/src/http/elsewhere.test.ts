import { expect, test } from 'vitest';
import { memory } from '../memory/index.ts';
import { idempotency } from './idempotency.ts';

test('a framework that takes the middleware for its plugin is stopped at once', () => {
  expect(() => idempotency(memory())({ use() {} })).toThrow('is for use() of Express');
});

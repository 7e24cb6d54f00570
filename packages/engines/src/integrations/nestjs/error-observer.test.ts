import { type ExecutionContext, HttpException } from '@nestjs/common';
import { lastValueFrom, throwError } from 'rxjs';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { admit } from '../http/idempotency/admission.ts';
import { storeResponse } from '../http/idempotency/completion.ts';
import { ErrorObserver } from './error-observer.ts';

test.each([
  ['keeps', { cause: { response: { status: 429 } } }, 'response'],
  ['frees', {}, 'claim'],
])('a 429 of a controller %s the key if its options are %j', async (_, options, retried) => {
  const shared = memory({ onWarning() {} });
  const post = (exchange: object) =>
    admit(shared, { method: 'POST', url: '/', key: 'k', body: '', exchange, request: {} }, { sender: () => 'ann' });
  const response = {};
  const admission = await post(response);
  if (admission === undefined || 'response' in admission) return expect.fail('the key is new');
  const context = { getType: () => 'http', switchToHttp: () => ({ getResponse: () => response }) };
  const error = new HttpException('busy', 429, options);
  const results = new ErrorObserver().intercept(context as ExecutionContext, { handle: () => throwError(() => error) });
  await expect(lastValueFrom(results)).rejects.toBe(error);
  await storeResponse(admission.claim, { status: 429, headers: [], body: Buffer.alloc(0) });
  expect(await post({})).toHaveProperty(retried);
  await shared.close({ timeoutMs: 0 });
});

import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { OwnContext } from './own-context.ts';

test('work sees neither its caller’s async context nor one entered by earlier work', async () => {
  const tenant = new AsyncLocalStorage<string>();
  const context = tenant.run('own', () => new OwnContext());
  const work = async (): Promise<unknown> => {
    const found = tenant.getStore();
    tenant.enterWith('entered');
    return found;
  };
  const twice = () => tenant.run('caller', () => Promise.all([context.run(work), context.run(work)]));
  expect([...(await twice()), ...(await twice())]).toEqual(['own', 'own', 'own', 'own']);
});

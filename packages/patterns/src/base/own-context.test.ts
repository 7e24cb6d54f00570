import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { OwnContext } from './own-context.ts';

test('work has neither the context of its caller nor one that other work has entered', async () => {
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

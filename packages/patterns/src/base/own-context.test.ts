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

test('the callbacks of start() see the captured context, whichever one the work has entered', async () => {
  const tenant = new AsyncLocalStorage<string>();
  const context = tenant.run('own', () => new OwnContext());
  const endOf = (finish: () => unknown) =>
    new Promise((resolve) => {
      const work = (): unknown => {
        tenant.enterWith('entered');
        return finish();
      };
      context.start(
        work,
        (result) => resolve({ result, context: tenant.getStore() }),
        (error) => resolve({ error, context: tenant.getStore() }),
      );
    });
  const failure = new Error('thrown');
  const fail = (): never => {
    throw failure;
  };
  const ends = await tenant.run('caller', () => Promise.all([() => 1, async () => 2, fail].map(endOf)));
  expect(ends).toEqual([
    { result: 1, context: 'own' },
    { result: 2, context: 'own' },
    { error: failure, context: 'own' },
  ]);
});

import { expect, onTestFinished, test } from 'vitest';
import { memory } from '../backends/memory/memory.ts';

test('two bound methods are different declarations, and one method that is bound twice is not', async () => {
  const shared = memory();
  onTestFinished(() => shared.close());
  const loaders = { user: (id: string) => `user ${id}`, order: (id: string) => `order ${id}` };
  const declare = (load: (id: string) => string) => shared.cache('rows', load.bind(loaders), { freshMs: 1000 });
  declare(loaders.user);
  expect(() => declare(loaders.order)).toThrow('already declared differently');
  expect(await declare(loaders.user).get('7')).toBe('user 7');
});

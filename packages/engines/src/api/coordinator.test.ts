import { describe, expect, test } from 'vitest';
import { memory } from '../backends/memory/index.ts';

describe('what is shared', () => {
  test.each([
    ['job', (shared) => shared.job('x', { everyMs: 1000 }, () => {})],
    ['register', (shared) => shared.register('web', 1)],
    ['instances', (shared) => shared.instances('web')],
    ['settings', (shared) => shared.settings('shop', { color: 'green' })],
  ] satisfies [string, (shared: ReturnType<typeof memory>) => Promise<unknown>][])(
    'says that it is closed to who begins with %s after that, or has just begun',
    async (_name, begin) => {
      const shared = memory();
      const beginning = begin(shared);
      const ends = Promise.allSettled([beginning]);
      await shared.close();
      expect(await ends).toMatchObject([{ status: 'rejected', reason: { code: 'closed' } }]);
      await expect(begin(shared)).rejects.toMatchObject({ code: 'closed' });
    },
  );
});

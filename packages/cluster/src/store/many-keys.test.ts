import { expect, test } from 'vitest';
import { SimApps } from './apps.fixture.ts';

const KEYS = Array.from({ length: 600 }, (_, at) => `key ${at}`);

test.each(['register', 'expiring'] as const)(
  'the process does other things during calls about many keys: %s',
  async (type) => {
    const apps = new SimApps('a');
    await apps.untilAllMet();
    const store = apps.node('a').store('many', { type });
    const read = async (): Promise<void> => {
      for await (const [, value] of store.scan()) expect(value).toBe(1);
    };
    for (const call of [
      () => store.setMany(KEYS.map((key) => [key, 1])),
      () => store.getMany(KEYS),
      read,
      () => store.deleteMany(KEYS),
    ]) {
      const called = apps.world.node('a').call(async ({ tasks }) => {
        let hasTurned = false;
        tasks.defer(() => {
          hasTurned = true;
        });
        await call();
        return hasTurned;
      });
      expect(await apps.world.settle(called)).toBe(true);
    }
  },
);

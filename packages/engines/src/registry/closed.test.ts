import { expect, test, vi } from 'vitest';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test('a look that is answered after close() changes nothing', () =>
  simulated(async (shared, env, { records }) => {
    const [mine, web] = [await shared.settings('s', { x: 0 }), await shared.instances('web')];
    for (const name of ['get', 'list'] as const) {
      const read = records[name].bind(records);
      vi.spyOn(records, name).mockImplementationOnce((key: string) => pause(env, 3000).then(() => read(key) as never));
    }
    await pause(env, 1500);
    mine.close();
    web.close();
    await (await shared.settings('s', { x: 0 })).set({ x: 9 });
    await shared.register('web', 1);
    await pause(env, 5000);
    expect([mine.values.x, web.all]).toEqual([0, []]);
  }));

import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test.each(['its own', 'that of all'])('a look that is answered after close() changes nothing: %s', (whose) =>
  simulated(async (shared, env, engine) => {
    const { records } = engine;
    const [mine, web] = [await shared.settings('s', { x: 0 }), await shared.instances('web')];
    for (const name of ['get', 'list'] as const) {
      const read = records[name].bind(records);
      vi.spyOn(records, name).mockImplementationOnce((key: string) => sleep(env, 3000).then(() => read(key) as never));
    }
    await sleep(env, 1500);
    for (const each of whose === 'its own' ? [mine, web] : [shared]) await each.close();
    const other = new Coordinator(engine, env);
    await (await other.settings('s', { x: 0 })).set({ x: 9 });
    await other.register('web', 1);
    await sleep(env, 5000);
    expect([mine.values.x, web.all]).toEqual([0, []]);
  }),
);

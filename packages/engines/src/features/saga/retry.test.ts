import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Creates a saga that is stuck at its only step. Later attempts of that step take a second. */
async function stuck(shared: Coordinator, env: EngineEnv) {
  const tries = { count: 0 };
  const run = async (): Promise<void> => {
    tries.count += 1;
    if (tries.count === 1) throw new Error('the carrier is down');
    await sleep(env, 1000);
  };
  const steps = [{ name: 'ship', attemptsMax: 1, run }];
  expect((await shared.sagas('s', steps).run('1', 0)).kind).toBe('stuck');
  // Wait until its slot is released.
  await sleep(env, 5000);
  return { steps, tries };
}

test.each([0, 100])('a saga that is retried twice, %i ms apart, stays recoverable', (apartMs) =>
  simulated(async (shared, env, engine) => {
    const { steps, tries } = await stuck(shared, env);
    const sagas = shared.sagas('s', steps);
    const ends = Promise.all([sagas.retry('1'), sleep(env, apartMs).then(() => sagas.retry('1'))]);
    await sleep(env, 500);
    expect(await engine.records.list('saga/s/open/')).toHaveLength(1);
    expect([(await ends).map(({ kind }) => kind), tries.count]).toEqual([['completed', 'completed'], 2]);
    expect(await engine.records.list('saga/s/open/')).toEqual([]);
  }),
);

test('the scan of a newly acquired slot does not undo a retry', () =>
  simulated(async (shared, env, engine) => {
    const { steps, tries } = await stuck(shared, env);
    const [list, append] = [engine.records.list.bind(engine.records), engine.logs.append.bind(engine.logs)];
    engine.records.list = (...given) => sleep(env, 100).then(() => list(...given));
    engine.logs.append = (...given) => sleep(env, 200).then(() => append(...given));
    expect([(await shared.sagas('s', steps).retry('1')).kind, tries.count]).toEqual(['completed', 2]);
  }));

test.each([{ step: 'pay' }, {}])('a repeated verdict does not apply to a later step: %j', (about) =>
  simulated(async (shared, env, { records }) => {
    const run = (): Promise<never> => Promise.reject(new Error('no answer'));
    const steps = ['pay', 'ship'].map((name) => ({ name, attemptsMax: 1, run }));
    const sagas = shared.sagas('s', steps);
    await sagas.run('1', 0);
    const verdict = { ...about, kind: 'applied', result: 'by hand' } as const;
    if ('step' in about) await shared.sagas('s', steps).retry('1', verdict);
    else {
      const put = records.put.bind(records);
      using _ = vi.spyOn(records, 'put').mockImplementation(async (key, value, ...rest) => {
        const answer = await put(key, value, ...rest);
        if (key.includes('/stuck/') && value !== undefined) throw new EngineError('refused', 'cut off');
        return answer;
      });
      await expect(sagas.retry('1', verdict)).rejects.toThrow('cut off');
    }
    await sleep(env, 5000);
    expect(await sagas.retry('1', verdict)).toMatchObject({ kind: 'stuck', step: 'ship' });
    expect(await sagas.retry('1', { ...verdict, step: 'ship' })).toMatchObject({ kind: 'completed' });
  }),
);

test('a late write of the stuck index does not outlast a verdict', () =>
  simulated(async (shared, env, { records }) => {
    const run = (): Promise<never> => sleep(env, 1000).then(() => Promise.reject(new Error('no answer')));
    const steps = ['pay', 'ship'].map((name) => ({ name, attemptsMax: 1, run }));
    const [here, there] = [shared.sagas('s', steps), shared.sagas('s', steps)];
    const put = records.put.bind(records);
    records.put = (key, value, ...rest) =>
      sleep(env, key.includes('/stuck/') && value ? 300 : 0).then(() => put(key, value, ...rest));
    await Promise.all([
      here.run('1', 0),
      sleep(env, 1100).then(() => there.retry('1', { kind: 'applied', result: 1 })),
    ]);
    expect(await there.stuck()).toMatchObject([{ step: 'ship' }]);
  }));

test.each([0, 50])(
  'an applied verdict %i ms after a plain retry takes effect if that retry fails, and for that step only',
  (apartMs) =>
    simulated(async (shared, env) => {
      const run = (): Promise<never> => sleep(env, 100).then(() => Promise.reject(new Error('no answer')));
      const sagas = shared.sagas(
        's',
        ['pay', 'ship'].map((name) => ({ name, attemptsMax: 2, run })),
      );
      await sagas.run('1', 0);
      const plain = sagas.retry('1');
      await sleep(env, apartMs);
      const say = () => sagas.retry('1', { kind: 'applied', result: 'by hand' });
      expect(await Promise.all([plain, say(), say()])).toMatchObject([
        { step: 'pay' },
        { step: 'ship' },
        { step: 'ship' },
      ]);
    }),
);

test('a deletion whose response arrives after its timeout does not delete a newer record', () =>
  simulated(async (shared, env, { records }) => {
    const run = ({ input }: { input: number }): Promise<never> =>
      sleep(env, input).then(() => Promise.reject(new Error('no')));
    const sagas = shared.sagas('s', [{ name: 'ship', attemptsMax: 1, run }]);
    await sagas.run('1', 0);
    const keepingThePlace = sagas.run('2', 60_000);
    const put = records.put.bind(records);
    records.put = (key, ...rest) => {
      if (!key.includes('/stuck/')) return put(key, ...rest);
      records.put = put;
      return put(key, ...rest).finally(() => sleep(env, 7000));
    };
    await sagas.retry('1');
    await keepingThePlace;
    expect(await sagas.stuck()).toMatchObject([{ id: '1' }, { id: '2' }]);
  }));

test('a write of the stuck index that arrives after the retry does not make the saga stuck', () =>
  simulated(async (shared, env, { records }) => {
    const sagas = shared.sagas('s', (await stuck(shared, env)).steps);
    const note = (await records.get('saga/s/stuck/1'))!;
    const retried = sagas.retry('1');
    await sleep(env, 500);
    await records.put('saga/s/stuck/1', note.value, 0n);
    expect([await sagas.stuck(), await sagas.run('1', 0)]).toEqual([[], await retried]);
  }));

test.each([
  [{ step: 'shipping' }, "step must be one of ship, not 'shipping'"],
  [{ direction: 'backward' as never }, "direction must be 'forward' or 'back'"],
])('rejects a verdict about %j, where no saga can be stuck', (about, message) =>
  simulated(async (shared, env) => {
    const sagas = shared.sagas('s', (await stuck(shared, env)).steps);
    await expect(sagas.retry('1', { ...about, kind: 'applied', result: undefined })).rejects.toThrow(message);
    expect((await sagas.retry('1')).kind).toBe('completed');
  }),
);

test('later changes to the array of steps have no effect', () =>
  simulated(async (shared, env) => {
    const { steps } = await stuck(shared, env);
    const sagas = shared.sagas('s', steps);
    steps.push({ ...steps[0]!, name: 'later' });
    expect((await sagas.retry('1')).kind).toBe('completed');
  }));

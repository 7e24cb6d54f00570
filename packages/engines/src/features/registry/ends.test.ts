import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('an instance that is refused half way is not listed', () =>
  simulated(async (shared, _env, { records }) => {
    records.expire = () => Promise.reject(new EngineError('refused', 'no right'));
    await expect(shared.register('web', 1)).rejects.toThrow('no right');
    expect(await records.list('instances/')).toEqual([]);
  }));

test('at close(), a silent engine is asked for one removal only', () =>
  simulated(async (shared, env, { records }) => {
    await shared.register('web', 1);
    await sleep(env, 100);
    const put = vi.spyOn(records, 'put').mockReturnValue(new Promise(() => {}));
    await shared.close();
    await sleep(env, 30_000);
    expect(put).toHaveBeenCalledOnce();
  }));

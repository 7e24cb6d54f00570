import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';

const losingOnce = (keys: string[], key: string): void => {
  if (keys.push(key) === 1) throw leaseLost({ name: 'stock', token: 1n });
};

test('a step that has lost a lock of its own comes again, under the same key', () =>
  simulated(async (shared) => {
    const keys: string[] = [];
    const sagas = shared.sagas('orders', [{ name: 'reserve', run: (_scope, { key }) => losingOnce(keys, key) }]);
    expect(await sagas.run('7', {})).toMatchObject({ kind: 'completed' });
    expect(keys).toEqual([keys[0], keys[0]]);
  }));

test('and so does a delivery', () =>
  simulated(async (shared, env) => {
    const keys: string[] = [];
    const outbox = shared.outbox();
    const relaying = outbox.relay(({ key }) => losingOnce(keys, key));
    await outbox.send(undefined, { key: 'k', body: 1 });
    await sleep(env, 60_000);
    await Promise.all([shared.close(), relaying]);
    expect(keys).toEqual(['k', 'k']);
  }));

import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';

test('where leases last longer than usual, none needs a ttlMs', () =>
  simulated(async (shared, _, engine) => {
    Object.assign(engine.guarantees, { ttlMinMs: 45_000 });
    const orders = shared.sagas('orders', [{ name: 'pay', run: (_scope, { once }) => once(() => 'paid') }]);
    expect(await orders.run('7', {})).toMatchObject({ kind: 'completed' });
    await shared.register('web', 1);
    const ids = await shared.ids('orders');
    expect(() => shared.lock('x', { ttlMs: 10_000 })).toThrow('at least 45000');
    await ids.close();
    await shared.close();
  }));

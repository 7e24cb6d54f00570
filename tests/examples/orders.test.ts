import { sandbox } from 'quorate/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createApi } from '../../examples/orders/api.ts';
import { PAYMENT_TIMEOUT_MS, type Providers, startShop } from '../../examples/orders/shop.ts';

const [MINUTE, DAY] = [60_000, 86_400_000];

/** Creates a sandbox, and providers that drop duplicates by their key. */
function setUp(options: { repeat?: boolean } = {}) {
  const box = sandbox({ now: Date.UTC(2030, 0, 1, 12), ioMaxMs: 0, ...options });
  onTestFinished(() => box.close());
  const [reserved, shipped, emails] = [new Set<string>(), new Set<string>(), new Map<string, string>()];
  const providers: Providers = {
    reserve: (key) => void reserved.add(key),
    release: (key) => void reserved.delete(key),
    ship: (key) => void shipped.add(key),
    sendEmail: (key, { to, subject }) => void emails.set(key, `${to}: ${subject}`),
  };

  async function startInstance(overrides: Partial<Providers> = {}) {
    const shared = box.instance();
    const shop = await startShop(shared, { ...providers, ...overrides });
    const api = createApi(shared, shop);
    const post = async (path: string, body: unknown, headers: Record<string, string> = {}) =>
      api.request(path, { method: 'POST', body: JSON.stringify(body), headers });
    return {
      shared,
      api,
      post,
      get: async (path: string) => (await api.request(path)).json(),
      order: async (key: string, body: unknown = { items: ['lamp'] }): Promise<string> =>
        (await (await post('/orders', body, { 'Idempotency-Key': key })).json()).id,
      pay: async (id: string) => (await post(`/payments/${id}`, { reference: 'p1' })).status,
      totals: () => shop.actors.sales('shop').totals(),
    };
  }
  return { box, reserved, shipped, emails, startInstance };
}

describe('the orders example', () => {
  test.each([false, true])('ships a paid cart once, and reports it the next morning (repeat: %s)', async (repeat) => {
    const { box, shipped, emails, startInstance } = setUp({ repeat });
    const app = await startInstance();
    for (const item of ['lamp', 'chair']) await app.post('/cart', { item });
    const id = await app.order('1', {});
    await box.advance(MINUTE);
    expect(await app.get(`/orders/${id}`)).toEqual({ state: 'waiting', items: ['lamp', 'chair'], cents: 6500 });
    expect(await app.get('/cart')).toEqual({ items: [] });

    expect(await app.pay(id)).toBe(202);
    await box.advance(MINUTE);
    expect(await app.get(`/orders/${id}`)).toMatchObject({ state: 'completed' });
    await box.advance(DAY);
    expect(shipped.size).toBe(1);
    expect([...emails.values()]).toEqual([
      `guest: Order ${id}: placed`,
      `guest: Order ${id}: shipped`,
      'owner: Sales so far: 1 shipped, 6500 cents',
    ]);
  });

  test('releases the stock of an unpaid order, and refuses a late payment', async () => {
    const { box, reserved, shipped, emails, startInstance } = setUp();
    const app = await startInstance();
    const id = await app.order('1');
    await box.advance(PAYMENT_TIMEOUT_MS - MINUTE);
    expect(reserved.size).toBe(1);
    await box.advance(2 * MINUTE);
    const late = await app.pay(id);
    expect({ reserved: reserved.size, shipped: shipped.size, late }).toEqual({ reserved: 0, shipped: 0, late: 409 });
    expect([...emails.values()].at(-1)).toBe(`guest: Order ${id}: expired`);
  });

  test('completes an order on another instance after a crash in the middle of a step', async () => {
    const { box, reserved, shipped, startInstance } = setUp();
    const interrupted: string[] = [];
    const first = await startInstance({ ship: (key) => new Promise(() => interrupted.push(key)) });
    const id = await first.order('1');
    await first.pay(id);
    await box.advance(1000);
    await box.crash(first.shared);
    await box.advance(MINUTE);

    const second = await startInstance();
    await box.advance(MINUTE);
    expect(await second.order('1')).toBe(id);
    expect(await second.get(`/orders/${id}`)).toMatchObject({ state: 'completed' });
    expect({ reserved: reserved.size, shipped: [...shipped] }).toEqual({ reserved: 1, shipped: interrupted });
    expect(await second.totals()).toEqual({ orders: 1, cents: 2000 });
  });

  test('limits the orders of each customer across instances', async () => {
    const { box, startInstance } = setUp();
    const apps = [await startInstance(), await startInstance()];
    const order = async (n: number, Customer: string) =>
      (await apps[n % 2]!.post('/orders', { items: ['lamp'] }, { Customer, 'Idempotency-Key': `${n}` })).status;
    for (let n = 0; n < 10; n++) expect(await order(n, 'ann')).toBe(201);
    expect([await order(10, 'ann'), await order(10, 'bob')]).toEqual([429, 201]);
    await box.advance(2 * MINUTE);
    expect(await order(10, 'ann')).toBe(201);
  });

  test('ships a paid order after an outage of the carrier', async () => {
    const { box, shipped, startInstance } = setUp();
    let isDown = true;
    const ship = (key: string) => (isDown ? Promise.reject(new Error('the carrier is down')) : shipped.add(key));
    const app = await startInstance({ ship });
    await app.pay(await app.order('1'));
    await box.advance(180 * MINUTE);
    isDown = false;
    await box.advance(10 * MINUTE);
    expect(shipped.size).toBe(1);
  });

  test('refuses invalid requests, and hides an order from other customers', async () => {
    const { api, post, order, pay } = await setUp().startInstance();
    const id = await order('1');
    const key = (value: string) => ({ 'Idempotency-Key': value });
    expect({
      noKey: (await post('/orders', { items: ['lamp'] })).status,
      reusedKey: (await post('/orders', { items: ['desk'] }, key('1'))).status,
      emptyCart: (await post('/orders', {}, key('2'))).status,
      notJson: (await api.request('/orders', { method: 'POST', body: '{', headers: key('3') })).status,
      unknownItem: (await post('/cart', { item: 'piano' })).status,
      unknownOrder: await pay('0'.repeat(20)),
      otherCustomer: (await api.request(`/orders/${id}`, { headers: { Customer: 'bob' } })).status,
    }).toEqual({
      noKey: 400,
      reusedKey: 422,
      emptyCart: 400,
      notJson: 400,
      unknownItem: 400,
      unknownOrder: 404,
      otherCustomer: 404,
    });
  });
});

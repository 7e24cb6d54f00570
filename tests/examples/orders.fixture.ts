/** The end-to-end test of examples/orders, which is the same on every backend. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';

const MAIN = fileURLToPath(new URL('../../examples/orders/main.ts', import.meta.url));
const WAIT = { timeout: 90_000, interval: 200 };

async function startInstance(engine: string, lines: string[]) {
  const env = { ...process.env, QUORATE_ENGINE: engine, PORT: '0' };
  const child = spawn(process.execPath, [MAIN], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  const url = await new Promise<string>((resolve, reject) => {
    createInterface(child.stdout).on('line', (line) => {
      if (line.startsWith('listening on ')) resolve(line.slice('listening on '.length));
      else lines.push(line);
    });
    void exited.then(([status]) => reject(new Error(`the instance exited with status ${status}`)));
  });
  return {
    child,
    exited,
    get: async (path: string, Customer: string) => (await fetch(url + path, { headers: { Customer } })).json(),
    post: (path: string, Customer: string, body: unknown) =>
      fetch(url + path, { method: 'POST', headers: { Customer, 'Idempotency-Key': '1' }, body: JSON.stringify(body) }),
  };
}

/** Places orders on two instances, kills one, and expects the other to complete them all and to stop cleanly. */
export async function expectOrdersToSurviveACrash(engine: string): Promise<void> {
  const lines: string[] = [];
  const distinct = (text: string): string[] => [...new Set(lines.filter((line) => line.includes(text)))].sort();
  const [first, second] = await Promise.all([startInstance(engine, lines), startInstance(engine, lines)]);
  const orders = await Promise.all(
    ['ann', 'bob', 'cy', 'di'].map(async (customer) => {
      await first.post('/cart', customer, { item: 'lamp' });
      await second.post('/cart', customer, { item: 'desk' });
      const placed = await first.post('/orders', customer, {});
      expect(placed.status).toBe(201);
      const { id } = await placed.json();
      // The retry gets 409 until the first instance has stored its response.
      await expect.poll(async () => (await second.post('/orders', customer, {})).json(), WAIT).toEqual({ id });
      return { customer, id };
    }),
  );

  for (const { id } of orders)
    expect((await first.post(`/payments/${id}`, 'bank', { reference: id })).status).toBe(202);
  first.child.kill('SIGKILL');

  for (const { customer, id } of orders) {
    await expect
      .poll(() => second.get(`/orders/${id}`, customer), WAIT)
      .toEqual({ state: 'completed', items: ['lamp', 'desk'], cents: 14_000 });
    expect(await second.get('/cart', customer)).toEqual({ items: [] });
    // A provider may be called twice, but only with the same key.
    await expect
      .poll(() => distinct(id), WAIT)
      .toEqual([
        `e-mail to ${customer}: Order ${id}: placed (${id}-placed)`,
        `e-mail to ${customer}: Order ${id}: shipped (${id}-shipped)`,
      ]);
    expect(distinct(`ship to ${customer} `)).toHaveLength(1);
  }
  expect(distinct('reserve lamp, desk ')).toHaveLength(orders.length);
  await expect.poll(() => second.get('/sales', 'owner'), WAIT).toEqual({ orders: 4, cents: 56_000 });

  second.child.kill('SIGTERM');
  expect(await second.exited).toEqual([0, null]);
}

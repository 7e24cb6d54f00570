/** What `npm start` runs: one instance of the shop, plus simulated customers and a simulated payment provider. */
import { api, shared, shop, url } from './main.ts';

const EVERY_MS = 5000;
/** Long enough for a visitor to find the waiting order in the dashboard, and to kill a process. */
const PAY_AFTER_MS = 15_000;
const CUSTOMERS = ['ann', 'bob', 'cy', 'di'];
const ITEMS = ['lamp', 'chair', 'desk'];

async function post(path: string, body: unknown, headers: Record<string, string> = {}): Promise<void> {
  const response = await api.request(path, { method: 'POST', body: JSON.stringify(body), headers });
  const text = await response.text();
  if (!response.ok) console.error(`POST ${path}: ${response.status} ${text}`);
}

await shared.cron('demo-traffic', { everyMs: EVERY_MS }, async ({ scheduledAt }) => {
  const turn = Math.floor(scheduledAt.getTime() / EVERY_MS);
  const customer = { Customer: CUSTOMERS[turn % CUSTOMERS.length]! };
  await post('/cart', { item: ITEMS[turn % ITEMS.length] }, customer);
  await post('/orders', {}, { ...customer, 'Idempotency-Key': `demo-${turn}` });

  for (const { id, startedAt } of (await shop.orders.list('waiting')).runs)
    if (Date.now() - startedAt.getTime() >= PAY_AFTER_MS) await post(`/payments/${id}`, { reference: `demo-${id}` });
});

// `quorate dev --app` prints its summary, with this command, once every instance has reported.
const example = `curl ${url}/orders -H "Idempotency-Key: $(date +%s)" -d '{"items":["lamp"]}'`;
process.send?.({ kind: 'ready', example });

/** The HTTP API. It keeps no state, so any instance can handle any request. */
import { createHash } from 'node:crypto';
import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { type Coordinator, EngineError, idempotency, limitRequests } from 'quorate/engines';
import { ITEMS_MAX } from './actors.ts';
import type { Shop } from './shop.ts';

const CENTS = new Map([
  ['lamp', 2000],
  ['chair', 4500],
  ['desk', 12_000],
]);
const PRODUCTS = [...CENTS.keys()].join(', ');

const isProduct = (item: unknown): item is string => typeof item === 'string' && CENTS.has(item);
const isOrderable = (items: unknown): items is string[] =>
  Array.isArray(items) && items.length > 0 && items.length <= ITEMS_MAX && items.every(isProduct);

/** Stands in for your authentication. A real application must not trust a header. */
const customerOf = (c: Context): string => c.req.header('Customer') ?? 'guest';

export function createApi<Tx>(shared: Coordinator<Tx>, { actors, orders }: Shop): Hono {
  const api = new Hono();
  api.use(bodyLimit({ maxSize: 4096 }));
  api.use(async (c, next) =>
    /^\w{1,64}$/.test(customerOf(c)) ? next() : c.json({ error: 'Customer must be 1 to 64 letters or digits' }, 400),
  );
  api.onError((error, c) => {
    if (error instanceof SyntaxError) return c.json({ error: 'the body must be JSON' }, 400);
    // The middleware's errors carry a status, such as 503 while the backend is unreachable.
    const status = 'status' in error && typeof error.status === 'number' ? error.status : 500;
    if (status >= 500) console.error(error);
    return Response.json({ error: status < 500 ? error.message : 'the request failed' }, { status });
  });

  api.get('/', (c) => c.json({ routes: ['GET, POST /cart', 'POST /orders', 'GET /orders/:id', 'GET /sales'] }));

  api.get('/cart', async (c) => c.json({ items: await actors.cart(customerOf(c)).items() }));

  api.post('/cart', async (c) => {
    const item = (await c.req.json<{ item?: unknown } | null>())?.item;
    if (!isProduct(item)) return c.json({ error: `item must be one of ${PRODUCTS}` }, 400);
    const isAdded = await actors.cart(customerOf(c)).add(item);
    return isAdded ? c.body(null, 204) : c.json({ error: 'the cart is full' }, 409);
  });

  api.post(
    '/orders',
    limitRequests(shared.limit('orders', { max: 10, windowMs: 60_000 }), { key: customerOf }),
    idempotency(shared, { sender: customerOf, required: true, rerunAfterCrash: true }),
    async (c) => {
      const customer = customerOf(c);
      // The ID follows from the key, so a retry after a crash finds the order that the first attempt has started.
      const digest = createHash('sha256').update(`${customer} ${c.req.header('Idempotency-Key')}`);
      const id = digest.digest('hex').slice(0, 20);
      if ((await orders.get(id)) === undefined) {
        const listed = (await c.req.json<{ items?: unknown } | null>())?.items;
        const items = listed ?? (await actors.cart(customer).items());
        if (!isOrderable(items)) return c.json({ error: `an order needs 1 to ${ITEMS_MAX} of ${PRODUCTS}` }, 400);
        const cents = items.reduce((sum, item) => sum + CENTS.get(item)!, 0);
        await orders.start(id, { id, customer, items, cents, isFromCart: items !== listed });
      }
      return c.json({ id }, 201, { Location: `/orders/${id}` });
    },
  );

  api.get('/orders/:id{[0-9a-f]{20}}', async (c) => {
    const run = await orders.get(c.req.param('id'));
    if (run === undefined || run.input.customer !== customerOf(c)) return c.json({ error: 'no such order' }, 404);
    return c.json({ state: run.state, items: run.input.items, cents: run.input.cents });
  });

  api.get('/sales', async (c) => c.json(await actors.sales('shop').totals()));

  // The payment provider's webhook. A real one must verify the provider's signature.
  api.post('/payments/:id{[0-9a-f]{20}}', async (c) => {
    const reference = (await c.req.json<{ reference?: unknown } | null>())?.reference;
    if (typeof reference !== 'string' || !/^[\w-]{1,64}$/.test(reference))
      return c.json({ error: 'reference must be 1 to 64 letters, digits or hyphens' }, 400);
    try {
      await orders.signal(c.req.param('id'), 'payment', { reference }, { dedupeKey: reference });
      return c.body(null, 202);
    } catch (error) {
      const reason = error instanceof EngineError ? error.reason : undefined;
      if (reason === 'not-found') return c.json({ error: 'no such order' }, 404);
      if (reason === 'run-finished') return c.json({ error: 'the order has already shipped or expired' }, 409);
      throw error;
    }
  });

  return api;
}

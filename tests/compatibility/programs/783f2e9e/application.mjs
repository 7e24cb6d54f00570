/** The application that wrote the samples. It stopped while its runs were waiting and its triggers were behind. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { openBackend } from 'quorate/engines';

export const BASE_PORT = 21600;

export const tenants = new AsyncLocalStorage();

export async function openApplication(url) {
  const shared = await openBackend(url, {
    context: () => ({ tenant: tenants.getStore() }),
    around: ({ context }, next) => tenants.run(context.tenant, next),
  });
  const events = shared.stream('events', { partitions: 2 });
  const receipts = shared.queue('receipts');

  /** Waits for its wanted events in their order, and restarts after each. `any` matches the first that is left. */
  const orders = shared.workflow('orders', async (wf, { wanted: [first, ...rest], got = [] }) => {
    if (first === undefined) return wf.step('report', () => [tenants.getStore(), ...got]);
    const when = ({ body }) => first === 'any' || body === first;
    const { body } = await wf.waitFor('event', events, { key: wf.id, when });
    return wf.restart({ wanted: rest, got: [...got, body] });
  });

  const tickets = shared.workflow('tickets', async (wf) => {
    const ticket = await wf.receive('ticket');
    const { body } = await wf.waitFor('answer', events, { key: wf.id });
    return wf.step('report', () => [tenants.getStore(), ticket, body]);
  });

  const startTriggers = () => [
    orders.on(events, ({ key, body }) =>
      body === 'placed' ? { start: key, input: { wanted: ['paid', 'shipped', 'any', 'any'] } } : undefined,
    ),
    receipts.on(events, ({ key, body }) => (body === 'paid' ? { data: key } : undefined)),
  ];
  const append = (key, ...bodies) => events.append(bodies.map((body) => ({ key, body })));
  return { shared, events, receipts, orders, tickets, startTriggers, append };
}

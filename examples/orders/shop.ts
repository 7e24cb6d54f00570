/** Everything that runs in the background. Every instance starts all of it, and the instances share the work. */
import { startActors } from 'quorate/actors';
import type { Coordinator } from 'quorate/engines';
import { cart, sales } from './actors.ts';

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly items: string[];
  readonly cents: number;
  readonly isFromCart: boolean;
}

export interface Email {
  readonly to: string;
  readonly subject: string;
}

/** The services outside the shop. A crash can repeat a call, so each gets a key by which it drops duplicates. */
export interface Providers {
  reserve(key: string, items: string[]): unknown;
  release(reservationKey: string): unknown;
  ship(key: string, order: Order): unknown;
  sendEmail(key: string, email: Email): unknown;
}

interface OrderEvent {
  readonly kind: 'placed' | 'shipped' | 'expired';
  readonly order: Order;
}

export const PAYMENT_TIMEOUT_MS = 3_600_000;
/**
 * How long finished runs, e-mails and handled events are kept. The demo places orders all the time, so the default
 * periods would let it fill the backend. A real shop keeps them for as long as a request may be repeated.
 */
const KEEP_MS = 3_600_000;

export type Shop = Awaited<ReturnType<typeof startShop>>;

export async function startShop<Tx>(shared: Coordinator<Tx>, providers: Providers) {
  const actors = await startActors(shared, { cart, sales });
  const events = shared.stream<OrderEvent>('order-events', { partitions: 4, keepMs: KEEP_MS });
  const emails = shared.queue<Email>('emails');

  // After a crash or a wait, this function runs again from the top, and skips the steps that have finished.
  const orders = shared.workflow('orders', async (wf, order: Order) => {
    const announce = (kind: OrderEvent['kind']) =>
      wf.step(`announce ${kind}`, async () => {
        await events.append([{ key: order.customer, body: { kind, order } }]);
      });

    await wf.step('reserve stock', ({ key }) => providers.reserve(key, order.items), {
      compensate: ({ undoes }) => providers.release(undoes),
    });
    if (order.isFromCart)
      await wf.step('empty cart', ({ key }) => actors.cart(order.customer, { key }).take(order.items));
    await announce('placed');

    const payment = await wf.receive<{ reference: string }>('payment', { timeoutMs: PAYMENT_TIMEOUT_MS });
    if (payment === undefined) {
      await announce('expired');
      throw new Error('the order was not paid in time'); // runs the compensation, which releases the stock
    }

    // The order is paid, so no outage of the carrier may fail it.
    await wf.step('ship', ({ key }) => providers.ship(key, order), { attemptsMax: 1_000_000 });
    await announce('shipped');
    return { payment: payment.reference };
  });
  orders.work({ keepMs: KEEP_MS });

  // Both groups receive every event. A repeated step appends its event twice, so they deduplicate by the order's ID.
  events.consume('emails', async ({ body: { kind, order } }) => {
    await emails.add({ to: order.customer, subject: `Order ${order.id}: ${kind}` }, { id: `${order.id}-${kind}` });
  });
  events.consume('sales', async ({ body: { kind, order } }) => {
    if (kind === 'shipped') await actors.sales('shop', { key: order.id }).record(order.cents);
  });

  // Each e-mail has its own retries, so a rejected address does not delay the events behind it.
  emails.work(({ id, data }) => providers.sendEmail(id, data), { keepMs: KEEP_MS, keepDeadMs: 24 * KEEP_MS });

  await shared.cron('sales-report', { cron: '0 6 * * *', timeZone: 'UTC' }, async ({ scheduledAt }) => {
    const totals = await actors.sales('shop').totals();
    const subject = `Sales so far: ${totals.orders} shipped, ${totals.cents} cents`;
    // A repeated run may see newer totals.
    await emails.add({ to: 'owner', subject }, { id: `report-${scheduledAt.getTime()}`, whenUsed: 'ignore' });
  });

  return { actors, orders };
}

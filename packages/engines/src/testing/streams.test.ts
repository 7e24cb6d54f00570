import { describe, expect, it, onTestFinished } from 'vitest';
import { type Sandbox, sandbox } from './sandbox.ts';

const DAY = 86_400_000;

function openSandbox(): Sandbox {
  const box = sandbox({ ioMaxMs: 0 });
  onTestFinished(() => box.close());
  return box;
}

describe('streams in the sandbox', () => {
  it('delivers to all groups that start together, without a clock advance', async () => {
    const box = openSandbox();
    const groups = ['a', 'b', 'c', 'd'];
    const served: string[] = [];
    for (const group of groups)
      box
        .instance()
        .stream('orders')
        .consume(group, () => served.push(group));
    await box
      .instance()
      .stream('orders')
      .append([{ key: 'ann', body: 1 }]);
    await box.advance(0);
    expect(served.toSorted()).toEqual(groups);
  });

  it('starts a group at latest before an append that follows consume()', async () => {
    const box = openSandbox();
    const orders = box.instance().stream<string>('orders');
    const bodies: string[] = [];
    await orders.append([{ key: 'ann', body: 'before' }]);
    orders.consume('mail', ({ body }) => bodies.push(body), { from: 'latest' });
    await orders.append([{ key: 'ann', body: 'after' }]);
    await box.advance(0);
    expect(bodies).toEqual(['after']);
  });

  it('does not hold back appends for a consumer that stops before it starts', async () => {
    const orders = openSandbox().instance().stream('orders');
    void orders.consume('mail', () => {}, { from: 'latest' }).stop();
    await orders.append([{ key: 'ann', body: 1 }]);
    expect(await orders.status()).toMatchObject({ events: 1, groups: [] });
  });

  it('does not acknowledge a batch whose handler has caught the failure of its transaction', async () => {
    const box = openSandbox();
    const orders = box.instance({ onWarning: () => {} }).stream('orders');
    // The sandbox has no transactions, so each one fails.
    orders.consumeBatches('totals', (_, batch) => batch.transaction(() => {}).catch(() => {}));
    await orders.append([{ key: 'ann', body: 1 }]);
    await box.advance(0);
    expect(await orders.groups()).toMatchObject([{ lag: 1, error: expect.stringContaining('transaction') }]);
  });

  it('keeps dead letters, unless their stream has a keepMs', async () => {
    const box = openSandbox();
    const shared = box.instance({ onWarning: () => {} });
    const orders = shared.stream('orders', { keepMs: DAY });
    orders.consume('mail', () => Promise.reject(new Error('no address')), { attemptsMax: 1, whenPoisoned: 'skip' });
    await orders.append([{ key: 'ann', body: 1 }]);
    await box.advance(15 * DAY);
    expect(await orders.deadLetters('mail').status()).toMatchObject({ events: 1 });
    await shared.stream('orders/dead/mail', { keepMs: DAY }).read().next();
    await box.advance(DAY);
    expect(await orders.deadLetters('mail').status()).toMatchObject({ events: 0 });
  });

  it('keeps the events of a stream without keepMs', async () => {
    const box = openSandbox();
    const orders = box.instance().stream('orders');
    orders.consume('totals', () => {});
    await orders.append([{ key: 'ann', body: 1 }]);
    await box.advance(8 * DAY);
    await orders.seek('totals', 'earliest');
    expect(await orders.status()).toMatchObject({ events: 1 });
  });

  it('refuses to move a group back to events that have been deleted', async () => {
    const box = openSandbox();
    const orders = box.instance().stream('orders', { keepMs: DAY });
    orders.consume('totals', () => {});
    await orders.append([{ key: 'ann', body: 1 }]);
    await box.advance(2 * DAY);
    const refusal = { reason: 'trimmed', message: expect.stringContaining('start at position 2') };
    await expect(orders.seek('totals', 'earliest')).rejects.toMatchObject(refusal);
    await expect(orders.seek('totals', new Date(0))).rejects.toMatchObject(refusal);
    await orders.seek('totals', 2);
    await expect(orders.seek('new', 'earliest')).rejects.toMatchObject(refusal);
  });
});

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

  it('deletes dead letters after 14 days, although no further event fails', async () => {
    const box = openSandbox();
    const orders = box.instance({ onWarning: () => {} }).stream('orders');
    orders.consume('mail', () => Promise.reject(new Error('no address')), { attemptsMax: 1, whenPoisoned: 'skip' });
    await orders.append([{ key: 'ann', body: 1 }]);
    await box.advance(13.9 * DAY);
    expect(await orders.deadLetters('mail').status()).toMatchObject({ events: 1 });
    await box.advance(0.5 * DAY);
    expect(await orders.deadLetters('mail').status()).toMatchObject({ events: 0 });
  });
});

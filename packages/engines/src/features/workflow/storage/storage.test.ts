import { expect, test } from 'vitest';
import { type Setting, simulated } from '../workflow.fixture.ts';
import { jobIdOf } from './format/run.ts';
import type { Port } from './run-store.ts';

/** Replaces a method of the store. The replacement gets the original first. */
function intercept<Name extends 'add' | 'append' | 'exchange' | 'load' | 'post'>(
  { backend }: Setting,
  name: Name,
  replacement: (original: Port[Name], ...parameters: Parameters<Port[Name]>) => ReturnType<Port[Name]>,
): void {
  const port = backend.queues as unknown as Record<Name, (...parameters: never[]) => unknown>;
  const original = port[name].bind(port) as Port[Name];
  port[name] = (...parameters) => replacement(original, ...(parameters as unknown as Parameters<Port[Name]>));
}

/** Acknowledges the first record that contains `text` without storing it, as a primary that is about to fail. */
function loseRecord(setting: Setting, text: string): void {
  let isLost = false;
  intercept(setting, 'append', async (append, queue, writes, ttlMs) => {
    if (isLost || !writes[0]!.record.includes(text)) return append(queue, writes, ttlMs);
    isLost = true;
    return [0];
  });
}

test.each([
  ['another record', 'debit', ['debit', 'credit', 'debit', 'credit', 'notify']],
  ['a suspension', '"waiting"', ['debit', 'credit', 'notify']],
  ['the completion', 'notify', ['debit', 'credit', 'notify', 'notify']],
])('a run replays at once if a failover has lost the record before %s', (_, lost, expected) =>
  simulated(async (setting) => {
    loseRecord(setting, lost);
    const calls: string[] = [];
    const transfers = setting.shared.workflow('transfers', async (wf) => {
      for (const name of ['debit', 'credit']) await wf.step(name, () => void calls.push(name));
      await wf.sleep('pause', 2000);
      await wf.step('notify', () => void calls.push('notify'));
    });
    transfers.work();
    await transfers.start('1');
    await transfers.result('1', { waitMaxMs: 3500 });
    expect(calls).toEqual(expected);
    expect((await transfers.get('1'))!.steps.map(({ state }) => state)).toEqual(Array(4).fill('done'));
    expect(setting.warnings).toEqual([]);
  }),
);

test.each(['wanted', 'other'])('a signal is received although it has replaced a lost one named %s', (lostName) =>
  simulated(async (setting) => {
    const orders = setting.shared.workflow('orders', (wf) => wf.receive('wanted'));
    const worker = orders.work();
    await orders.start('1');
    await setting.pass(100);
    await worker.stop();
    await orders.signal('1', 'wanted', 'kept');
    let isFirst = true;
    intercept(setting, 'load', async (load, queue, reads) => {
      const page = await load(queue, reads);
      const index = reads.findIndex(({ list }) => list === 'inbox');
      if (!isFirst || index < 0) return page;
      isFirst = false;
      const lost = JSON.stringify([{ kind: 'signal', id: 'a', name: lostName, value: 'lost', atMs: 0 }]);
      return { ...page, records: page.records.with(index, [lost]) };
    });
    orders.work();
    expect(await orders.result('1', { waitMaxMs: 2000 })).toBe('kept');
  }),
);

test('a signal that arrives just before the completion is listed and reported', () =>
  simulated(async (setting) => {
    const digests = setting.shared.workflow('digests', (wf) => wf.step('send', () => 'sent'));
    const outcomes: unknown[] = [];
    intercept(setting, 'exchange', async (exchange, queue, settlements, claim) => {
      if (settlements.some(({ kind }) => kind === 'complete'))
        outcomes.push(await digests.signal('1', 'item', 7).catch((error) => error.reason));
      return exchange(queue, settlements, claim);
    });
    digests.work();
    await digests.start('1');
    expect(await digests.result('1', { waitMaxMs: 2000 })).toBe('sent');
    expect(outcomes).toEqual([undefined, 'run-finished']);
    expect((await digests.get('1'))!.signals).toMatchObject([{ name: 'item', value: 7 }]);
    expect(setting.warnings).toEqual([expect.stringContaining("without receiving 1 signal ('item')")]);
  }));

test.each(['cancel', 'terminate'] as const)('%s() reports the signals of a run that has never begun', (stop) =>
  simulated(async ({ shared, warnings }) => {
    const orders = shared.workflow('orders', (wf) => wf.receive('payment'));
    await orders.start('1');
    await orders.signal('1', 'payment');
    expect(await orders[stop]('1')).toBe(true);
    expect((await orders.get('1'))!.state).toBe(stop === 'cancel' ? 'cancelled' : 'terminated');
    expect(warnings).toEqual([expect.stringContaining('without receiving 1 signal')]);
  }),
);

test('a locked run delays no signal to another run, and its own signals keep their order', () =>
  simulated(async (setting) => {
    const orders = setting.shared.workflow('orders', (wf) => wf.receive('never'));
    for (const id of ['locked', 'free']) await orders.start(id);
    let isLocked = true;
    intercept(setting, 'post', (post, queue, writes) =>
      Promise.all(
        writes.map(async (write) =>
          isLocked && write.id === jobIdOf('orders', 'locked') ? 'locked' : (await post(queue, [write]))[0]!,
        ),
      ),
    );
    const startedAt = setting.env.clock.monotonic();
    const sent = [orders.signal('locked', 'n', 1)];
    for (const n of [2, 3]) {
      await orders.signal('free', 'n', n);
      sent.push(orders.signal('locked', 'n', n));
    }
    expect(setting.env.clock.monotonic() - startedAt).toBeLessThan(10);
    await setting.pass(1000);
    isLocked = false;
    await Promise.all(sent);
    expect((await orders.get('locked'))!.signals.map(({ value }) => value)).toEqual([1, 2, 3]);
    isLocked = true;
    await expect(orders.signal('locked', 'n')).rejects.toMatchObject({ code: 'timed-out' });
  }));

test('a small journal is read before the second page of a large one', () =>
  simulated(async (setting) => {
    const imports = setting.shared.workflow('imports', async (wf, pages: number) => {
      for (let n = 0; n < pages; n++) await wf.step('fetch', () => 'x'.repeat(500_000));
    });
    imports.work();
    for (const pages of [20, 1]) await imports.start(`${pages}`, pages).then(() => imports.result(`${pages}`));
    const order: string[] = [];
    await Promise.all(['20', '1'].map((id) => imports.history(id).then(() => order.push(id))));
    expect(order).toEqual(['1', '20']);
  }));

test.each(['cancel', 'terminate'] as const)('%s() reaches a grandchild that is being started', (stop) =>
  simulated(async (setting) => {
    const { shared, pass } = setting;
    let isDelayed = false;
    intercept(setting, 'add', async (add, queue, jobs) => {
      if (queue === 'workflow/leaves' && !isDelayed) {
        isDelayed = true;
        await pass(3000);
      }
      return add(queue, jobs);
    });
    let steps = 0;
    const leaves = shared.workflow('leaves', async (wf) => {
      await wf.sleep('first', 60_000);
      await wf.step('send', () => void steps++);
    });
    const branches = shared.workflow('branches', (wf) => wf.child('leaf', leaves, undefined));
    const roots = shared.workflow('roots', (wf) => wf.child('branch', branches, undefined));
    for (const each of [leaves, branches, roots]) each.work();
    await roots.start('1');
    await pass(100);
    expect(isDelayed).toBe(true);
    await setting.open().shared.admin.workflow('roots')[stop]('1');
    await pass(120_000);
    const runs = [roots.get('1'), branches.get('roots/1/branch'), leaves.get('branches/roots/1/branch/leaf')];
    const state = stop === 'cancel' ? 'cancelled' : 'terminated';
    expect((await Promise.all(runs)).map((run) => run?.state)).toEqual([state, state, state]);
    expect(steps).toBe(0);
  }),
);

test('cancel() reaches a stuck child, and a cancelled child that waits for its key tells its parent', () =>
  simulated(async ({ shared, pass }) => {
    let isBroken = true;
    const undone: string[] = [];
    const children = shared.workflow('children', async (wf) => {
      await wf.step('reserve', () => {}, { compensate: () => void undone.push('child') });
      await wf.sleep('rest', isBroken ? Number.NaN : 60_000);
    });
    const parents = shared.workflow('parents', (wf) =>
      wf.child('child', children, undefined, { key: 'acme' }).catch((error) => error.code),
    );
    for (const each of [children, parents]) each.work();
    for (const id of ['stuck', 'behind']) await parents.start(id).then(() => pass(100));
    expect((await children.get('parents/stuck/child'))!.state).toBe('stuck');
    await children.cancel('parents/behind/child');
    expect(await parents.result('behind', { waitMaxMs: 2000 })).toBe('cancelled');
    isBroken = false;
    await parents.cancel('stuck');
    await expect(parents.result('stuck', { waitMaxMs: 2000 })).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(undone).toEqual(['child']);
  }));

test('a child whose id exists with another input throws mismatch', () =>
  simulated(async ({ shared }) => {
    const payouts = shared.workflow('payouts', async (_, amount: number) => amount);
    const batches = shared.workflow('batches', (wf) => wf.child('pay', payouts, 500).catch((error) => error.code));
    for (const each of [payouts, batches]) each.work();
    await payouts.start('batches/1/pay', 20);
    await batches.start('1');
    expect(await batches.result('1')).toBe('mismatch');
  }));

test('list() leaves out values above valueMaxBytes', () =>
  simulated(async ({ shared }) => {
    const echo = shared.workflow('echo', async (_, text: string) => text);
    echo.work();
    for (const text of ['short', 'long'.repeat(10)]) await echo.start(text, text).then(() => echo.result(text));
    const { runs } = await echo.list('completed', { valueMaxBytes: 10 });
    expect(runs.map(({ id, input, result, isAbridged }) => [id, input, result, isAbridged])).toEqual([
      ['long'.repeat(10), undefined, undefined, true],
      ['short', 'short', 'short', undefined],
    ]);
  }));

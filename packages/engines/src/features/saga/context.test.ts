import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

const tenant = new AsyncLocalStorage<string>();
const steps = [{ name: 'book', run: () => tenant.getStore() }];
const bookedAs = (name: string) => ({ results: new Map([['book', name]]) });

test.each(['declared', 'recovering'])('a saga that a request finds left over goes on as %s', (name) =>
  simulated(async (old, env, engine) => {
    const slow = old.sagas('orders', [{ name: 'book', run: (_, { signal }) => sleep(env, 60_000, signal) }]);
    slow.run('left', {}).catch(() => {});
    const next = new Coordinator(engine, env);
    const orders = tenant.run('declared', () => next.sagas('orders', steps));
    if (name === 'recovering') void tenant.run(name, () => orders.recover());
    await sleep(env, 500);
    await old.close();
    expect(await tenant.run('request', () => orders.run('own', {}))).toMatchObject(bookedAs('request'));
    expect(await orders.run('left', {})).toMatchObject(bookedAs(name));
    await next.close();
  }),
);

test('sagas that are just being begun are not taken for left over', () =>
  simulated(async (shared, env, { records, logs }) => {
    const [list, append] = [records.list.bind(records), logs.append.bind(logs)];
    vi.spyOn(records, 'list').mockImplementation((prefix) => sleep(env, 10).then(() => list(prefix)));
    vi.spyOn(logs, 'append').mockImplementation((...given) => sleep(env, 20).then(() => append(...given)));
    const orders = shared.sagas('orders', steps);
    const ends = await Promise.all(['a', 'b'].map((id) => tenant.run(id, () => orders.run(id, {}))));
    expect(ends).toMatchObject([bookedAs('a'), bookedAs('b')]);
  }));

import { expect, test } from 'vitest';
import { addressOf, SimCluster } from '../../node/cluster.fixture.ts';
import { connect } from '../index.ts';

test('all clients see the same settings and every change', async () => {
  await new SimCluster().run(async (app) => {
    const [one, other] = [await app.connect(), await app.connect()];
    const told: unknown[] = [];
    const defaults = { color: 'green', discount: 0, days: ['mon'] };
    const here = await one.settings('shop', defaults);
    const there = await other.settings('shop', defaults, { onChange: (values) => told.push(values) });
    expect(here.values).toEqual(defaults);
    await here.set({ color: 'blue', discount: 0.1 });
    expect(here.values).toEqual({ color: 'blue', discount: 0.1, days: ['mon'] });
    await app.sleep(100);
    expect(there.values).toEqual(here.values);
    await there.set({ color: undefined });
    await app.sleep(100);
    expect(here.values.color).toBe('green');
    expect(told).toEqual([
      { color: 'blue', discount: 0.1, days: ['mon'] },
      { color: 'green', discount: 0.1, days: ['mon'] },
    ]);
    expect((await one.settings('shop', defaults)).values).toEqual(here.values);
  });
});

test('any client can change a setting, and stored values of the wrong type are ignored', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    const shop = await client.settings('shop', { color: 'green', discount: 0 });
    await client.put('shop/color', 'blue');
    await client.put('shop/discount', '0.2');
    await client.put('shop/unknown', '1');
    await app.sleep(100);
    expect(shop.values).toEqual({ color: 'blue', discount: 0.2 });
    await client.put('shop/discount', 'much');
    await app.sleep(100);
    expect(shop.values).toEqual({ color: 'blue', discount: 0 });
    shop.close();
    await client.put('shop/color', 'red');
    await app.sleep(100);
    expect(shop.values.color).toBe('blue');
  });
});

test('a partitioned client resumes following settings after compaction', async () => {
  const cluster = new SimCluster();
  const { world, names } = cluster;
  const worker = world.node('worker');
  worker.start(() => {});
  await cluster.run(async (app) => {
    const writer = await app.connect();
    const shop = await worker.call(async (env) =>
      (await connect({ env, endpoints: names.map(addressOf) })).settings('shop', { color: 'green', discount: 0 }),
    );
    await writer.put('shop/discount', '0.1');
    await app.until(() => shop.values.discount === 0.1);
    const cut = world.net.partition(['worker'], names);
    await writer.put('shop/color', 'red');
    await writer.delete('shop/discount');
    await writer.compact((await writer.put('done', '')).revision);
    await app.sleep(6_000);
    expect(shop.values).toEqual({ color: 'green', discount: 0.1 });
    cut[Symbol.dispose]();
    await app.until(() => shop.values.color === 'red');
    expect(shop.values.discount).toBe(0);
  });
});

test('the writer of a setting sees the same value as other clients', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    const shop = await client.settings('shop', { discount: 0, days: ['mon'], since: new Date(0) });
    const days = ['tue'];
    await shop.set({ days });
    days.push('wed');
    expect(shop.values.days).toEqual(['tue']);
    await expect(shop.set({ discount: Number.NaN })).rejects.toThrow(
      'discount cannot be NaN: it is stored as JSON, and would be read back as null',
    );
    await expect(shop.set({ since: new Date(5) })).rejects.toThrow(
      'since cannot be an object: it is stored as JSON, and would be read back as "1970-',
    );
    await expect(shop.set(null as never)).rejects.toThrow('the changes must be an object');
    expect(shop.values.discount).toBe(0);
  });
});

test('rejects an unknown setting with a suggestion, and a value of the wrong type', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    const shop = await client.settings('shop', { color: 'green' });
    const set = (changes: object): Promise<void> => shop.set(changes);
    await expect(set({ colour: 'blue' })).rejects.toThrow('shop has no setting named "colour" (did you mean "color"?)');
    await expect(set({ color: 7 })).rejects.toThrow('settings: color must be a string like its default value, not 7');
    await expect(client.settings('shop', null as never)).rejects.toThrow('the defaults must be an object');
  });
});

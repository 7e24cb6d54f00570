import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { measureStreams } from './streams.ts';

test('a scrape reports the size of each stream and the lag of each group', async () => {
  const [shared, registry] = [memory(), new Registry()];
  const metrics = measureStreams(registry, shared);
  await shared.stream('orders').append(['a', 'b', 'c'].map((key) => ({ key, body: 1 })));
  await shared.stream('orders').seek('mail', 2);
  await shared.admin.stream('orders').pause('mail');
  await shared
    .queue('mails')
    .on(shared.stream('orders'), () => {}, { from: 'latest' })
    .stopWhenCaughtUp();
  expect((await registry.metrics()).split('\n')).toEqual(
    expect.arrayContaining([
      'quorate_stream_events{stream="orders"} 3',
      'quorate_stream_lag{stream="orders",group="mail"} 2',
      'quorate_stream_stopped_partitions{stream="orders",group="mail"} 0',
      'quorate_stream_paused{stream="orders",group="mail"} 1',
      'quorate_stream_group_info{stream="orders",group="mails",kind="queue",name="mails",role="trigger"} 1',
      'quorate_stream_up 1',
    ]),
  );
  metrics[Symbol.dispose]();
  expect(registry.getMetricsAsArray()).toEqual([]);
  await shared.close();
});

test('a scrape that cannot read the backend says so', async () => {
  const registry = new Registry();
  measureStreams(registry, { streams: () => Promise.reject(new Error('down')) });
  expect(await registry.metrics()).toContain('quorate_stream_up 0');
});

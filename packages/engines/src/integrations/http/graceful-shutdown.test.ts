import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test, vi } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { gracefulShutdown } from './graceful-shutdown.ts';

async function listening(handle: () => Promise<string>) {
  const server = createServer((_, response) => void handle().then((text) => response.end(text)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('on a signal, a running request and a running job finish and can use Quorate, and afterClose runs last', async () => {
  const shared = memory();
  const [gate, steps] = [new EventTarget(), [] as string[]];
  const work = async (name: string): Promise<string> => {
    steps.push('started');
    await once(gate, 'open');
    return shared.lock(name).run(() => String(steps.push('finished') && name));
  };
  const { server, url } = await listening(() => work('request'));
  const afterClose = (): number => steps.push('closed');
  const shutDown = gracefulShutdown(shared, { server, afterClose, signals: ['SIGHUP'], requestsMs: 1e5, jobsMs: 1e5 });
  shared.queue('q').work(() => work('job'));
  await shared.queue('q').add(1);
  const response = fetch(url).then((each) => each.text());
  await vi.waitFor(() => expect(steps).toHaveLength(2), 60_000);

  process.emit('SIGHUP');
  process.emit('SIGHUP');
  expect(server.listening).toBe(false);
  gate.dispatchEvent(new Event('open'));
  await shutDown();

  expect({ response: await response, steps, listeners: process.listeners('SIGHUP').includes(shutDown) }).toEqual({
    response: 'request',
    steps: ['started', 'started', 'finished', 'finished', 'closed'],
    listeners: false,
  });
});

test('a request that outlasts requestsMs loses its connection', async () => {
  const { server, url } = await listening(() => new Promise(() => {}));
  const shutDown = gracefulShutdown(memory(), { server, signals: [], requestsMs: 0 });
  const response = fetch(url).catch(() => 'broken');
  await once(server, 'request');
  await shutDown();
  expect(await response).toBe('broken');
});

test('an application that is passed in place of its server is refused', () => {
  expect(() => gracefulShutdown(memory(), { server: { listen() {} } as never })).toThrow('app.server in Fastify');
});

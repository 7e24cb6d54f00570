/** Equal content is equal everywhere: a repeat may have its fields in another order. */
import { hash } from 'node:crypto';
import { type Coordinator, idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import express from 'express';
import Fastify from 'fastify';
import { Hono } from 'hono';
import { describe, expect, test } from 'vitest';
import { encrypting } from '../values.fixture.ts';
import { listening } from './http.fixture.ts';

const FIRST = { amount: 20, card: { last: '1234', brand: 'visa' }, items: [1, 2] };
const REORDERED = { items: [1, 2], card: { brand: 'visa', last: '1234' }, amount: 20 };
const OTHER = { ...FIRST, items: [2, 1] };

/** Each starts a feature, and returns a function that sends a value under one ID. It rejects with `mismatch`. */
type Feature = (shared: Coordinator, cleanup: AsyncDisposableStack) => Promise<(value: object) => Promise<unknown>>;

const OPTIONS = { sender: () => 'ann' };
const requestOf = (body: string, type = 'application/json') => ({
  method: 'POST' as const,
  headers: { 'content-type': type, 'idempotency-key': 'key' },
  body,
});

function expectSuccess(status: number): void {
  if (status === 422) throw Object.assign(new Error('another request'), { code: 'mismatch' });
  expect(status).toBe(200);
}

const onHono = (shared: Coordinator): Hono => new Hono().use(idempotency(shared, OPTIONS)).post('/', (c) => c.text(''));

const onExpress =
  (parser: express.RequestHandler): Feature =>
  async (shared, cleanup) => {
    const app = express().use(parser, idempotency(shared, OPTIONS));
    const { url } = cleanup.use(await listening(app.post('/', (_, response) => void response.end())));
    return async (value) => expectSuccess((await fetch(url, requestOf(JSON.stringify(value)))).status);
  };

async function runThatAnswers(shared: Coordinator) {
  const workflow = shared.workflow('workflow', async (wf) => {
    for (;;) await (await wf.request('ask')).reply(null);
  });
  workflow.work();
  await workflow.start('id');
  return workflow;
}

const FEATURES: Record<string, Feature> = {
  jobs: async (shared) => (value) => shared.queue('queue').add(value, { id: 'id' }),
  events: async (shared) => (body) => shared.stream('stream').append([{ key: 'key', id: 'id', body }]),
  runs: async (shared) => (value) => shared.admin.workflow('workflow').start('id', value),
  async signals(shared) {
    const workflow = await runThatAnswers(shared);
    return (value) => workflow.signal('id', 'paid', value, { dedupeKey: 'key' });
  },
  async requests(shared) {
    const workflow = await runThatAnswers(shared);
    return (value) => workflow.request('id', 'ask', value, { dedupeKey: 'key' });
  },
  async sagas(shared) {
    const sagas = shared.sagas<object>('sagas', [{ name: 'step', run() {} }]);
    return (value) => sagas.run('id', value);
  },
  'the middleware on Express': onExpress(express.json()),
  'the middleware on a raw body': onExpress(express.raw({ type: 'application/json' })),
  async 'the middleware on Fastify'(shared, cleanup) {
    const app = cleanup.use(Fastify());
    await app.register(idempotency(shared, OPTIONS));
    app.post('/', async () => '');
    return async (value) =>
      expectSuccess((await app.inject({ url: '/', ...requestOf(JSON.stringify(value)) })).statusCode);
  },
  async 'the middleware on Hono'(shared) {
    const app = onHono(shared);
    return async (value) => expectSuccess((await app.request('/', requestOf(JSON.stringify(value)))).status);
  },
};

describe.each([undefined, encrypting()])('a repeat may order its fields differently (%#)', (codec) => {
  test.each(Object.entries(FEATURES))('%s', async (_name, start) => {
    await using cleanup = new AsyncDisposableStack();
    const send = await start(cleanup.use(memory({ codec })), cleanup);
    await send(FIRST);
    await send(REORDERED);
    await expect(send(OTHER)).rejects.toMatchObject({ code: 'mismatch' });
  });
});

describe('the middleware', () => {
  const FORM = 'application/x-www-form-urlencoded';
  test.each<[string, string | undefined, string, string, number]>([
    ['spacing', undefined, '/ {"a":1,"b":"é"}', '/ {"b":\t"\\u00e9","a":1}', 200],
    ['the order of a form', FORM, '/ a=1&b=2', '/ b=2&a=1', 200],
    ['the order of a query', undefined, '/?a=1&b=2 {}', '/?b=2&a=1 {}', 200],
    ['the order of the values of one name', FORM, '/ a[]=1&a[]=2', '/ a[]=2&a[]=1', 422],
    ['integers that round to one double', undefined, '/ [9007199254740993]', '/ [9007199254740992]', 422],
    ['a number and a string', undefined, '/ [1]', '/ ["n1"]', 422],
    ['a text that only looks like JSON', 'text/plain', '/ {"a":1,"b":2}', '/ {"b":2,"a":1}', 422],
  ])('compares %s', async (_what, type, first, repeat, status) => {
    await using shared = memory();
    const app = onHono(shared);
    const send = async ([url, body]: string[]) => (await app.request(url!, requestOf(body!, type))).status;
    expect([await send(first.split(' ')), await send(repeat.split(' '))]).toEqual([200, status]);
  });

  test('still stores and accepts the fingerprint of the request as it was sent', async () => {
    await using shared = memory();
    const [app, { records }] = [onHono(shared), shared.backend];
    await app.request('/', requestOf('{"b":1,"a":2}'));
    const [{ key }] = (await records.list('once/')) as [{ key: string; revision: bigint }];
    const { value, revision } = (await records.get(key))!;
    const { canonical: _, ...earlier } = JSON.parse(Buffer.from(value).toString());
    expect(earlier.print).toBe(
      hash('sha256', ['POST', '/', '{"b":1,"a":2}'].map((part) => hash('sha256', part)).join()),
    );
    await records.put(key, Buffer.from(JSON.stringify(earlier)), revision);
    expect((await app.request('/', requestOf('{"b":1,"a":2}'))).headers.get('idempotent-replayed')).toBe('true');
  });
});

/** The contract's rule for values, and one entry for each place in which a feature stores one. */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type Capability, type Codec, Coordinator, idempotency } from '@quorate/engines';
import { Hono } from 'hono';
import { defineActor, startActors } from 'quorate/actors';
import { describe, expect, test } from 'vitest';
import type { ContractBackend, Site } from './trial.fixture.ts';

export interface Carrier {
  readonly name: string;
  readonly capability?: Capability;
  /** Stores `value`. Rejects if it cannot be stored. */
  store(shared: Coordinator, name: string, value: unknown): Promise<unknown>;
  /** Returns the value as the application receives it, in another instance. */
  load(shared: Coordinator, name: string): Promise<unknown>;
}

const echoSaga = (shared: Coordinator, name: string, result: unknown) =>
  shared.sagas(name, [{ name: 'echo', run: () => result }]);

const lastInput = new Map<string, unknown>();

const startBoxes = (shared: Coordinator, group: string) => {
  const box = defineActor('box', {
    state: () => ({ value: null as unknown }),
    calls: {
      put(self, value: unknown) {
        self.state.value = value;
        self.alarm('never', { delayMs: 86_400_000, argument: value });
        return value;
      },
    },
    reads: { get: (self) => self.state.value },
    alarms: { never(_self, _argument: unknown) {} },
  });
  return startActors(shared, { box }, { group, shards: 2, tls: false });
};

export const CARRIERS: readonly Carrier[] = [
  {
    name: 'job payloads',
    capability: 'queues',
    store: (shared, name, value) => shared.queue(name).add(value),
    load: (shared, name) => new Promise((resolve) => shared.queue(name).work(({ data }) => resolve(data))),
  },
  {
    name: 'job results',
    capability: 'queues',
    async store(shared, name, value) {
      const queue = shared.queue(name);
      queue.work((job) => {
        job.log(String(Object(value).text));
        job.progress(Object(value).text ?? null);
        return value;
      });
      await queue.result(await queue.add(null, { id: 'job' }));
    },
    load: (shared, name) => shared.queue(name).result('job'),
  },
  {
    name: 'workflow inputs, steps and results',
    capability: 'workflows',
    store: (shared, name, value) => shared.workflow(name, async (_wf, _input: unknown) => {}).start('run', value),
    load(shared, name) {
      const child = shared.workflow(`${name}-child`, async (_wf, input: unknown) => input);
      const workflow = shared.workflow(name, async (wf, input: unknown) =>
        wf.child('child', child, await wf.step('echo', () => input)),
      );
      for (const each of [child, workflow]) each.work();
      return workflow.result('run');
    },
  },
  {
    name: 'output and progress of runs',
    capability: 'workflows',
    store: (shared, name, value) => shared.workflow(name, async (_wf, _input: unknown) => {}).start('run', value),
    async load(shared, name) {
      const workflow = shared.workflow(name, async (wf, input: unknown) => {
        await wf.step('emit', ({ emit }) => emit(input));
        wf.progress(await wf.step('read', firstChunk));
      });
      const firstChunk = async (): Promise<unknown> => {
        for await (const { value } of shared.admin.workflow(name).output('run')) return value;
        return undefined;
      };
      workflow.work();
      await workflow.result('run');
      return (await workflow.get('run'))?.progress;
    },
  },
  {
    name: 'inputs of schedules',
    capability: 'queues',
    store: (shared, name, input) => shared.queue(name).schedules.put('often', { everyMs: 50, input }),
    load: (shared, name) => new Promise((resolve) => shared.queue(name).work(({ data }) => resolve(data))),
  },
  {
    name: 'signals',
    capability: 'workflows',
    async store(shared, name, value) {
      const workflow = shared.workflow(name, async () => {});
      await workflow.start('run');
      await workflow.signal('run', 'value', value);
    },
    load(shared, name) {
      const workflow = shared.workflow(name, (wf) => wf.receive('value'));
      workflow.work();
      return workflow.result('run');
    },
  },
  {
    name: 'inputs of startWith',
    capability: 'workflows',
    async store(shared, name, value) {
      const workflow = shared.workflow(name, async (_wf, _input: unknown) => {});
      await workflow.signal('run', 'next', 1, { startWith: 'first' });
      await workflow.signal('run', 'next', 2, { startWith: [value] });
    },
    async load(shared, name) {
      const workflow = shared.workflow(name, (wf, input: unknown[]) => wf.receive('next').then(() => input));
      workflow.work();
      return (await workflow.result('run'))[0];
    },
  },
  {
    name: 'events',
    capability: 'streams',
    store: (shared, name, body) => shared.stream(name).append([{ key: 'k', body }]),
    load: (shared, name) => new Promise((resolve) => shared.stream(name).consume('all', ({ body }) => resolve(body))),
  },
  {
    name: 'outbox messages',
    capability: 'outboxes',
    async store(shared, name, body) {
      const [outbox, message] = [shared.outbox(name), { key: 'k', body }];
      const { syncTransactions, transactions } = shared.backend;
      const send = (tx?: never): Promise<void> => outbox.send(tx as never, message);
      await (syncTransactions?.run((tx) => shared.within(tx).send(outbox, message)) ??
        transactions?.run(send) ??
        send());
    },
    load: (shared, name) => new Promise((resolve) => void shared.outbox(name).relay(({ body }) => resolve(body))),
  },
  {
    name: 'results of once()',
    store: (shared, name, value) => shared.once(name, () => value),
    load: (shared, name) => shared.once(name, () => 'repeated'),
  },
  {
    name: 'sagas',
    store(shared, name, value) {
      lastInput.set(name, value);
      return echoSaga(shared, name, value).run('saga', value);
    },
    async load(shared, name) {
      const end = await echoSaga(shared, name, 'repeated').run('saga', lastInput.get(name));
      return end.kind === 'completed' && end.results.get('echo');
    },
  },
  {
    name: 'caches',
    store: (shared, name, value) => shared.cache(name, () => value, { freshMs: 60_000 }).get('k'),
    load: (shared, name) => shared.cache(name, () => 'reloaded', { freshMs: 60_000 }).get('k'),
  },
  {
    name: 'settings',
    store: async (shared, name, value) => (await shared.settings(name, { value: null as unknown })).set({ value }),
    load: async (shared, name) => (await shared.settings(name, { value: null })).values.value,
  },
  {
    name: 'registrations',
    store: (shared, name, value) => shared.register(name, value),
    load: async (shared, name) => (await shared.instances(name)).all[0]?.value,
  },
  {
    name: 'actors',
    capability: 'actors',
    async store(shared, name, value) {
      await using actors = await startBoxes(shared, name);
      await actors.box('one').put(value);
    },
    load: async (shared, name) => (await startBoxes(shared, name)).box('one').get(),
  },
];

/** Returns the body with which an application behind the idempotency middleware responds to one fixed request. */
export async function respondOnce(shared: Coordinator, name: string, body: string): Promise<string> {
  const app = new Hono().use(idempotency(shared, { sender: () => name }));
  app.post('/', (c) => c.text(body, 200, { 'x-note': body }));
  return (await app.request('/', { method: 'POST', headers: { 'idempotency-key': 'key' } })).text();
}

export function encrypting(key: Buffer = randomBytes(32)): Codec {
  return {
    encode(text) {
      const iv = randomBytes(12);
      const cipher = createCipheriv('aes-256-gcm', key, iv);
      return Buffer.concat([iv, cipher.update(text), cipher.final(), cipher.getAuthTag()]).toString('base64');
    },
    decode(text) {
      const bytes = Buffer.from(text, 'base64');
      const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, 12)).setAuthTag(bytes.subarray(-16));
      return Buffer.concat([decipher.update(bytes.subarray(12, -16)), decipher.final()]).toString();
    },
  };
}

export function openInstance(site: Site, codec?: Codec): { readonly shared: Coordinator } & AsyncDisposable {
  const { backend, close } = site.connect(site.env);
  const shared = new Coordinator(backend, site.env, undefined, { codec, onWarning() {}, handleSignals: false });
  return {
    shared,
    async [Symbol.asyncDispose]() {
      await shared.close({ timeoutMs: 1000 });
      await close?.();
    },
  };
}

/** A server's tests share one database, which refuses plain values once it has recorded a codec. */
async function forgetCodec(site: Site): Promise<void> {
  await using instance = openInstance(site);
  await instance.shared.admin.forgetCodec();
}

const TYPED = {
  at: new Date(5),
  count: 2n ** 64n,
  bytes: [Buffer.from('pdf'), Float32Array.of(0.5)],
  index: new Map([['a', new Set([Number.NaN, Infinity])]]),
};

let trips = 0;

export function describeValues(backend: ContractBackend): void {
  const carriers = CARRIERS.filter(
    ({ capability }) => capability === undefined || !backend.lacks?.includes(capability),
  );
  const trip = (carrier: Carrier, writeWith?: Codec, readWith?: Codec): Promise<void> =>
    backend.run(undefined, async (site) => {
      const name = `values${++trips}`;
      await using cleanup = new AsyncDisposableStack();
      if (readWith !== undefined) cleanup.defer(() => forgetCodec(site));
      await using writer = openInstance(site, writeWith);
      await using reader = openInstance(site, readWith);
      await carrier.store(writer.shared, name, TYPED);
      const value = await carrier.load(reader.shared, name);
      expect(value).toEqual(TYPED);
      expect(isDeepStrictEqual(value, TYPED)).toBe(true);
    });
  describe.each(carriers)(`Values: $name, on ${backend.name}`, (carrier) => {
    const codec = encrypting();
    test('keep their types', () => trip(carrier));
    test('keep their types through a codec', () => trip(carrier, codec, codec));
    test('can be read after a codec has been added', () => trip(carrier, undefined, codec));
    test('are refused if they cannot be stored', () =>
      backend.run(undefined, async (site) => {
        await using writer = openInstance(site);
        let deep: unknown = null;
        for (let level = 0; level <= 1000; level++) deep = [deep];
        for (const value of [{ pending: Promise.resolve() }, deep])
          await expect(carrier.store(writer.shared, `values${++trips}`, value)).rejects.toMatchObject({
            code: 'invalid-argument',
          });
      }));
  });
}

import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { memory } from '../../../backends/memory/index.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { observe } from '../../../runtime/tracing/observe.ts';
import { admit } from './admission.ts';
import { storeResponse } from './completion.ts';
import type { IdempotencyOptions } from './options.ts';
import { groupHeaders, type HttpResponse } from './response/http-response.ts';

const ANYONE = { sender: () => '' };
const payment = () => ({ method: 'POST', url: '/payments', key: 'a', body: '', exchange: {}, request: undefined });

test.each<[number, HttpResponse['headers'], string]>([
  [201, [], 'done'],
  [202, [['Retry-After', '5']], 'done'],
  [400, [], 'done'],
  [500, [], 'done'],
  [502, [], 'done'],
  [408, [], 'refused'],
  [425, [], 'refused'],
  [429, [], 'refused'],
  [503, [], 'refused'],
  [409, [['Retry-After', '5']], 'refused'],
  [500, [['retry-after', '5']], 'refused'],
])(
  'a response with status %i and headers %o counts as %s, and is stored only if done',
  async (status, headers, expected) => {
    const shared = memory();
    const outcomes: string[] = [];
    using _ = observe((kind) => (outcome) => kind === 'once' && outcomes.push(outcome));
    const first = await admit(shared, payment(), ANYONE);
    if (first === undefined || 'response' in first) return expect.fail('the key is new');
    await storeResponse(first.claim, { status, headers, body: new Uint8Array() });
    await Promise.resolve();
    expect(outcomes).toEqual([expected]);
    const second = await admit(shared, payment(), ANYONE);
    expect(second).toMatchObject(expected === 'done' ? { response: { status } } : { claim: {} });
  },
);

test.each<[string, string | undefined, string, Uint8Array]>([
  ['gzip', undefined, 'decoded', gzipSync('paid')],
  ['gzip', 'br, identity', 'decoded', gzipSync('paid')],
  ['gzip', '*, gzip; q=0', 'decoded', gzipSync('paid')],
  ['br', 'gzip', 'decoded', brotliCompressSync('paid')],
  ['deflate, gzip', 'gzip', 'decoded', gzipSync(deflateSync('paid'))],
  ['gzip', 'br, GZIP;q=0.5', 'unchanged', gzipSync('paid')],
  ['gzip', '*', 'unchanged', gzipSync('paid')],
  ['gzip', undefined, 'unchanged', Buffer.from('not gzip')],
  ['unknown', undefined, 'unchanged', Buffer.from('paid')],
])('a response in %s is replayed for Accept-Encoding %s %s', async (coding, acceptEncoding, how, body) => {
  const shared = memory();
  const first = await admit(shared, payment(), ANYONE);
  if (first === undefined || 'response' in first) return expect.fail('the key is new');
  const coded = ['Content-Encoding', coding] as const;
  await storeResponse(first.claim, { status: 201, headers: [coded], body });
  const replayed = ['idempotent-replayed', 'true'];
  const expected =
    how === 'decoded' ? { headers: [replayed], body: Buffer.from('paid') } : { headers: [coded, replayed], body };
  expect(await admit(shared, { ...payment(), acceptEncoding }, ANYONE)).toEqual({
    response: { status: 201, ...expected },
  });
});

test('the checks for a start marker that never appears become rarer', () =>
  simulated(async (shared, env, backend) => {
    const lost = new EngineError('unavailable', 'the connection broke', { outcome: 'unknown' });
    const put = vi.spyOn(backend.records, 'put').mockRejectedValueOnce(lost);
    await expect(admit(shared, payment(), ANYONE)).rejects.toMatchObject({ status: 503 });
    await sleep(env, 900_000);
    expect(put.mock.calls.length).toBeLessThan(30);
  }));

test('a request that never started can be retried, however late its start marker appears', () =>
  simulated(async (shared, env, backend) => {
    const put = backend.records.put.bind(backend.records);
    backend.records.put = (key, value, revision) => {
      backend.records.put = put;
      void sleep(env, 3000).then(() => put(key, value, revision));
      return Promise.reject(new EngineError('unavailable', 'Query read timeout', { outcome: 'unknown' }));
    };
    await expect(admit(shared, payment(), ANYONE)).rejects.toMatchObject({ status: 503 });
    await sleep(env, 5000);
    expect(await admit(shared, payment(), ANYONE)).toHaveProperty('claim');
    await shared.close({ timeoutMs: 1 });
  }));

test('errors from another copy of the package are recognised', async () => {
  const shared = memory();
  const claim = shared.requestKeys.claim.bind(shared.requestKeys);
  vi.spyOn(shared.requestKeys, 'claim').mockImplementation((...given) =>
    claim(...given).catch((error: EngineError) => Promise.reject(Object.assign(new Error(error.message), error))),
  );
  await admit(shared, payment(), ANYONE);
  expect(await admit(shared, payment(), ANYONE)).toMatchObject({ response: { status: 409 } });
  await shared.close({ timeoutMs: 0 });
});

test('a middleware that shares keys before one with a sender causes a warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const [shared, request] = [memory(), payment()];
  for (const options of [ANYONE, { sender: () => 'ann' }]) await admit(shared, request, options);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('keys are not scoped per sender'), { code: 'QUORATE_IDEMPOTENCY' }],
  ]);
  await shared.close({ timeoutMs: 0 });
});

test('a request is not admitted again because a replica lags behind', async () => {
  await using shared = memory();
  const first = await admit(shared, payment(), ANYONE);
  await storeResponse((first as { claim: never }).claim, { status: 201, headers: [], body: new Uint8Array(0) });
  vi.spyOn(shared.backend.records, 'get').mockResolvedValueOnce(undefined).mockResolvedValueOnce(undefined);
  for (const status of [409, 201])
    expect(await admit(shared, payment(), ANYONE)).toMatchObject({ response: { status } });
});

test('a retry that sends its key twice is replayed, with headers that are valid in HTTP/2', async () => {
  const shared = memory();
  const first = await admit(shared, { ...payment(), key: '"b,c"' }, ANYONE);
  if (first === undefined || 'response' in first) return expect.fail('the key is new');
  const headers = [
    ['Upgrade', 'h2c'],
    ['content-language', 'de'],
    ['content-language', 'en'],
  ] as const;
  await storeResponse(first.claim, { status: 201, headers, body: new Uint8Array() });
  const { response } = (await admit(shared, { ...payment(), key: '"b,c", "b,c"' }, ANYONE)) as {
    response: HttpResponse;
  };
  expect(Object.fromEntries(groupHeaders(response))).toEqual({
    'content-language': 'de, en',
    'idempotent-replayed': 'true',
  });
});

test.each(['order,7', '"a,\\"b"', '"a,b";v=1', '7'])(
  'the key %s is unchanged if its header is repeated',
  async (key) => {
    await using shared = memory();
    const first = await admit(shared, { ...payment(), key }, ANYONE);
    await storeResponse((first as { claim: never }).claim, { status: 201, headers: [], body: new Uint8Array(0) });
    for (const lines of [`${key}, ${key}`, `${key},${key},${key}`])
      expect(await admit(shared, { ...payment(), key: lines }, ANYONE)).toMatchObject({ response: { status: 201 } });
  },
);

test('a Retry-After that earlier middleware sets on every response does not free the key', async () => {
  const [shared, preset] = [memory(), [['retry-after', '5']] as const];
  const first = await admit(shared, { ...payment(), preset }, ANYONE);
  if (first === undefined || 'response' in first) return expect.fail('the key is new');
  await storeResponse(first.claim, { status: 500, headers: preset, body: new Uint8Array() });
  expect(await admit(shared, payment(), ANYONE)).toMatchObject({ response: { status: 500 } });
});

test.each<[Partial<IdempotencyOptions>, Partial<IdempotencyOptions>, string[]]>([
  [{ sender: () => 'ann' }, { required: true }, []],
  [{ keepMs: 500 }, { keepMs: 9000, keepsAll: true }, ['keepMs, keepsAll: ignored']],
  [{ keepsAll: true }, { keepsAll: false }, ['keepsAll: ignored']],
  [{ keepMs: 500 }, { keepMs: 500, required: true }, []],
])('%o before %o warns of %j', async (outer, inner, expected) => {
  await using shared = memory();
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const request = payment();
  for (const admission of [
    await admit(shared, request, { ...ANYONE, ...outer }),
    await admit(shared, request, { ...ANYONE, ...inner }),
  ])
    if (admission !== undefined && 'claim' in admission) await admission.claim.key.drop();
  expect(warn.mock.calls.map(([text]) => text)).toEqual(expected.map((text) => expect.stringContaining(text)));
});

test('two coordinators on one backend that claim the same request cause a warning', () =>
  simulated(async (shared, env, backend) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const request = payment();
    for (const each of [shared, new Coordinator(backend, env)]) await admit(each, request, ANYONE);
    expect(warn.mock.lastCall?.[0]).toContain('the same coordinator');
  }));

test('sender is called as a method of its options', async () => {
  const sender = vi.fn(() => 'ann');
  const options = { sender };
  await admit(memory(), payment(), options);
  expect(sender.mock.contexts).toEqual([options]);
});

import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { observe } from '../../runtime/tracing/observe.ts';
import { type Answer, headerLists, type IdempotencyOptions, judge, keepAnswer } from './requests.ts';

const payment = () => ({ method: 'POST', url: '/payments', key: 'a', body: '', exchange: {}, request: undefined });

test.each<[number, Answer['headers'], string]>([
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
  'an answer %i with the headers %o counts as %s, and is kept only when that is done',
  async (status, headers, expected) => {
    const shared = memory();
    const outcomes: string[] = [];
    using _ = observe((kind) => (outcome) => kind === 'once' && outcomes.push(outcome));
    const first = await judge(shared, payment(), {});
    if (first === undefined || 'answer' in first) return expect.fail('nobody has answered yet');
    await keepAnswer(first.claim, { status, headers, body: new Uint8Array() });
    await Promise.resolve();
    expect(outcomes).toEqual([expected]);
    const second = await judge(shared, payment(), {});
    expect(second).toMatchObject(expected === 'done' ? { answer: { status } } : { claim: {} });
  },
);

test.each<[string, string | undefined, string, Uint8Array]>([
  ['gzip', undefined, 'decoded', gzipSync('paid')],
  ['gzip', 'br, identity', 'decoded', gzipSync('paid')],
  ['gzip', '*, gzip; q=0', 'decoded', gzipSync('paid')],
  ['br', 'gzip', 'decoded', brotliCompressSync('paid')],
  ['deflate, gzip', 'gzip', 'decoded', gzipSync(deflateSync('paid'))],
  ['gzip', 'br, GZIP;q=0.5', 'as it was', gzipSync('paid')],
  ['gzip', '*', 'as it was', gzipSync('paid')],
  ['gzip', undefined, 'as it was', Buffer.from('not what it says')],
  ['unknown', undefined, 'as it was', Buffer.from('paid')],
])('an answer in %s is repeated to who accepts %s %s', async (coding, accepted, how, body) => {
  const shared = memory();
  const first = await judge(shared, payment(), {});
  if (first === undefined || 'answer' in first) return expect.fail('nobody has answered yet');
  const coded = ['Content-Encoding', coding] as const;
  await keepAnswer(first.claim, { status: 201, headers: [coded], body });
  const replayed = ['idempotent-replayed', 'true'];
  const expected =
    how === 'decoded' ? { headers: [replayed], body: Buffer.from('paid') } : { headers: [coded, replayed], body };
  expect(await judge(shared, { ...payment(), accepted }, {})).toEqual({ answer: { status: 201, ...expected } });
});

test('a write that never shows is looked for ever more seldom', () =>
  simulated(async (shared, env, engine) => {
    const lost = new EngineError('unavailable', 'the connection broke', { outcome: 'unknown' });
    const put = vi.spyOn(engine.records, 'put').mockRejectedValueOnce(lost);
    await expect(judge(shared, payment(), {})).rejects.toMatchObject({ status: 503 });
    await sleep(env, 900_000);
    expect(put.mock.calls.length).toBeLessThan(30);
  }));

test('a request that was not begun can be repeated, however late the write shows that was to say so', () =>
  simulated(async (shared, env, engine) => {
    const put = engine.records.put.bind(engine.records);
    engine.records.put = (key, value, revision) => {
      engine.records.put = put;
      void sleep(env, 3000).then(() => put(key, value, revision));
      return Promise.reject(new EngineError('unavailable', 'Query read timeout', { outcome: 'unknown' }));
    };
    await expect(judge(shared, payment(), {})).rejects.toMatchObject({ status: 503 });
    await sleep(env, 5000);
    expect(await judge(shared, payment(), {})).toHaveProperty('claim');
    await shared.close({ timeoutMs: 1 });
  }));

test('the errors of an engine from another copy of the package are understood', async () => {
  const shared = memory();
  const claim = shared.claim.bind(shared);
  vi.spyOn(shared, 'claim').mockImplementation((...given) =>
    claim(...given).catch((error: EngineError) => Promise.reject(Object.assign(new Error(error.message), error))),
  );
  await judge(shared, payment(), {});
  expect(await judge(shared, payment(), {})).toMatchObject({ answer: { status: 409 } });
  await shared.close({ timeoutMs: 0 });
});

test('one without sender before one with it is a warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const [shared, asked] = [memory(), payment()];
  for (const options of [{}, { sender: () => 'ann' }]) await judge(shared, asked, options);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('keys are not scoped per sender'), { code: 'QUORATE_IDEMPOTENCY' }],
  ]);
  await shared.close({ timeoutMs: 0 });
});

test('a request is not let in again because a replica has not heard of it', async () => {
  await using shared = memory();
  const first = await judge(shared, payment(), {});
  await keepAnswer((first as { claim: never }).claim, { status: 201, headers: [], body: new Uint8Array(0) });
  vi.spyOn(shared.backend.records, 'get').mockResolvedValueOnce(undefined).mockResolvedValueOnce(undefined);
  for (const status of [409, 201]) expect(await judge(shared, payment(), {})).toMatchObject({ answer: { status } });
});

test('a repetition with its key twice gets the answer, with headers that HTTP/2 takes', async () => {
  const shared = memory();
  const first = await judge(shared, { ...payment(), key: '"b,c"' }, {});
  if (first === undefined || 'answer' in first) return expect.fail('nobody has answered yet');
  const headers = [
    ['Upgrade', 'h2c'],
    ['content-language', 'de'],
    ['content-language', 'en'],
  ] as const;
  await keepAnswer(first.claim, { status: 201, headers, body: new Uint8Array() });
  const { answer } = (await judge(shared, { ...payment(), key: '"b,c", "b,c"' }, {})) as { answer: Answer };
  expect(Object.fromEntries(headerLists(answer))).toEqual({
    'content-language': 'de, en',
    'idempotent-replayed': 'true',
  });
});

test.each(['order,7', '"a,\\"b"', '"a,b";v=1', '7'])('the key %s is the same in two lines', async (key) => {
  await using shared = memory();
  const first = await judge(shared, { ...payment(), key }, {});
  await keepAnswer((first as { claim: never }).claim, { status: 201, headers: [], body: new Uint8Array(0) });
  for (const lines of [`${key}, ${key}`, `${key},${key},${key}`])
    expect(await judge(shared, { ...payment(), key: lines }, {})).toMatchObject({ answer: { status: 201 } });
});

test('a Retry-After that earlier middleware gives to all answers does not say that nothing was done', async () => {
  const [shared, preset] = [memory(), [['retry-after', '5']] as const];
  const first = await judge(shared, { ...payment(), preset }, {});
  if (first === undefined || 'answer' in first) return expect.fail('nobody has answered yet');
  await keepAnswer(first.claim, { status: 500, headers: preset, body: new Uint8Array() });
  expect(await judge(shared, payment(), {})).toMatchObject({ answer: { status: 500 } });
});

test.each<[IdempotencyOptions, IdempotencyOptions, string[]]>([
  [{ sender: () => 'ann' }, { required: true }, []],
  [{ keepMs: 500 }, { keepMs: 9000, keepsAll: true }, ['keepMs, keepsAll: ignored']],
  [{ keepsAll: true }, { keepsAll: false }, ['keepsAll: ignored']],
  [{ keepMs: 500 }, { keepMs: 500, required: true }, []],
])('%o before %o warns of %j', async (outer, inner, expected) => {
  await using shared = memory();
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const asked = payment();
  for (const verdict of [await judge(shared, asked, outer), await judge(shared, asked, inner)])
    if (verdict !== undefined && 'claim' in verdict) await verdict.claim.key.drop();
  expect(warn.mock.calls.map(([text]) => text)).toEqual(expected.map((text) => expect.stringContaining(text)));
});

test('one without sender keeps those apart whom an earlier one does', async () => {
  await using shared = memory();
  for (const who of ['ann', 'bob']) {
    const asked = payment();
    for (const verdict of [await judge(shared, asked, { sender: () => who }), await judge(shared, asked, {})]) {
      if (verdict === undefined || 'answer' in verdict) return expect.fail(`${who} has not paid yet`);
      await keepAnswer(verdict.claim, { status: 200, headers: [], body: Buffer.from(who) });
    }
  }
});

test('a request that meets its own claim, by another object of one engine, is a warning', () =>
  simulated(async (shared, env, engine) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const asked = payment();
    for (const each of [shared, new Coordinator(engine, env)]) await judge(each, asked, {});
    expect(warn.mock.lastCall?.[0]).toContain('the same coordinator');
  }));

test('a sender that is a method has its object', async () => {
  const sender = vi.fn(() => 'ann');
  const options = { sender };
  await judge(memory(), payment(), options);
  expect(sender.mock.contexts).toEqual([options]);
});

/** Checks keys and values of every type in the transactional key-value store. */
import { KvU64 } from 'quorate/cluster/kv';
import { all, same, until } from '../support/checks.mjs';
import { BULKS, FAR, TEXT } from '../support/values.mjs';

/** Key parts of all types, in their order. */
const KEY_PARTS = [
  new Uint8Array(),
  Uint8Array.of(0, 255),
  Uint8Array.of(1),
  '',
  'a',
  'a\0b',
  TEXT,
  -(2n ** 70n),
  -1n,
  0n,
  255n,
  2n ** 70n,
  -Infinity,
  -1.5,
  0,
  1,
  1e300,
  Infinity,
  false,
  true,
];

/** Values of all types, by name. */
function kvValues() {
  const cycle = { name: 'cycle' };
  cycle.self = cycle;
  const error = Object.assign(new RangeError('too far', { cause: 7 }), { stack: 'RangeError: too far' });
  const views = [
    Int8Array,
    Uint8Array,
    Uint8ClampedArray,
    Int16Array,
    Uint16Array,
    Int32Array,
    Uint32Array,
    Float32Array,
    Float64Array,
  ];
  return {
    undefined,
    null: null,
    booleans: [true, false],
    numbers: [0, -0, -7, 2 ** 31, 1.5, NaN, Infinity],
    bigints: [0n, -1n, 2n ** 70n],
    ascii: 'tea',
    latin1: 'süß',
    text: TEXT,
    surrogate: '\ud800',
    long: 'x'.repeat(300),
    bytes: Uint8Array.of(0, 255, 128),
    u64: new KvU64(2n ** 64n - 1n),
    object: { a: { b: [1, null] }, [TEXT]: 1, 5: 'five' },
    sparse: Object.assign([], { 2: 'c', more: 1 }),
    date: new Date(FAR),
    regExp: /a.b/gisu,
    map: new Map([
      [1, 'one'],
      ['two', { n: 2 }],
    ]),
    set: new Set([1n, 'a']),
    error,
    cycle,
    boxed: [Object(true), Object(1.5), Object(2n), Object('s')],
    buffer: Uint8Array.of(1, 2).buffer,
    views: [
      ...views.map((View) => View.of(1, 2)),
      BigInt64Array.of(-1n),
      BigUint64Array.of(1n),
      new DataView(Uint8Array.of(3).buffer),
    ],
  };
}

/**
 * Only the cluster and its backup have the large texts. Keys that are restored from a backup have new versionstamps.
 */
export async function kv(store, { stamps, hasTexts, areStampsNew }) {
  const listed = (...prefix) => all(store.list({ prefix }));
  await until(
    'the overdue key to expire',
    async () => (await store.get(['sessions', 'overdue'])).versionstamp === null,
  );
  for (const round of ['early', 'late']) {
    const keys = await listed('keys', round);
    same(
      `${round} keys`,
      keys.map(({ key, value }) => [key[2], value]),
      KEY_PARTS.map((each, at) => [each, at]),
    );
    if (!areStampsNew)
      same(`${round} versionstamps`, [...new Set(keys.map(({ versionstamp }) => versionstamp))], [stamps[round]]);
    const values = new Map((await listed('values', round)).map(({ key, value }) => [key[2], value]));
    for (const [name, value] of Object.entries(kvValues()))
      same(`the ${round} value ${name}`, [values.has(name), values.get(name)], [true, value]);
    const [session, gone, visits] = await store.getMany([
      ['sessions', round],
      ['gone', round],
      ['visits', round],
    ]);
    same(
      `other ${round} entries`,
      [
        session.value,
        gone.versionstamp,
        visits.value?.value,
        values.get('u64')?.value,
        (await listed('log', round)).map(({ key }) => key[2]),
      ],
      ['stays', null, 42n, 2n ** 64n - 1n, [stamps[round]]],
    );
  }
  const texts = hasTexts ? BULKS : [];
  same(
    'large values',
    (await listed('texts')).map(({ value }) => value),
    texts,
  );
  same(
    'the number of keys',
    await store.count({ prefix: [] }),
    2 * (KEY_PARTS.length + Object.keys(kvValues()).length + 5) + texts.length,
  );

  // In the cluster, these two keys are in different ranges.
  const from = ['accounts', 'late'];
  const to = ['savings', 'late'];
  const before = await store.get(from);
  await store.transaction(async (tx) => {
    const [a, b] = await tx.getMany([from, to]);
    tx.set(from, a.value - 10);
    tx.set(to, b.value + 10);
  });
  const after = await store.getMany([from, to]);
  same(
    'a transaction',
    after.map(({ value, versionstamp }) => [value, versionstamp > (areStampsNew ? before.versionstamp : stamps.last)]),
    [
      [50, true],
      [50, true],
    ],
  );
  const sumIf = async (entry) => (await store.atomic().check(entry).sum(['visits', 'early'], 1n).commit()).ok;
  same(
    'checks of old versionstamps',
    [
      await sumIf(before),
      await sumIf(await store.get(['accounts', 'early'])),
      (await store.get(['visits', 'early'])).value.value,
    ],
    [false, true, 43n],
  );
}

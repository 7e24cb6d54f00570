/** Seeded random values of every type that is stored, and a comparison that does not rely on the stored format. */

const TEXTS = ['', 'a', '"\\', '\0', '\ud800', 'é€\u{1f388}', '</script>\u2028', '1970-01-01T00:00:00.000Z'];
const KEYS = [...TEXTS, '__proto__', 'constructor', 'value', '$value', 'json', 'meta', 'a.b', '0'];
const NUMBERS = [0, -0, 1, -1.5, 1e21, 5e-324, Number.MAX_SAFE_INTEGER, Number.NaN, Infinity, -Infinity];
/** Plain values that resemble the stored form of others. */
const LOOKALIKES = [
  { $quorate: 1, typedValue: [['BigInt', '1']] },
  { $quorate: 1, encodedValue: 'a' },
  '{"$quorate":1.0,"typedValue":-3}',
  { type: 'Buffer', data: [1] },
];

export function randomValue(random: { float(): number }, depth: number = 3): unknown {
  const below = (bound: number): number => Math.floor(random.float() * bound);
  const pick = <T>(choices: readonly T[]): T => choices[below(choices.length)]!;
  const some = <T>(make: () => T): T[] => Array.from({ length: below(4) }, make);
  const part = (): unknown => randomValue(random, depth - 1);
  const leaves = [
    () => pick([null, true, false]),
    () => pick(TEXTS) + pick(TEXTS),
    () => pick(NUMBERS),
    () => pick(LOOKALIKES),
    () => new Date(below(2 ** 44) - 2 ** 43),
    () => BigInt(below(2 ** 50) - 2 ** 49) ** 3n,
    () => Buffer.from(some(() => below(256))),
    () => new (pick([Uint8Array, Int16Array, Uint32Array, Float64Array]))(some(() => below(256))),
    () => new BigInt64Array(some(() => BigInt(below(256)))),
  ];
  const containers = [
    () => some(() => (below(8) === 0 ? undefined : part())),
    () => Object.fromEntries(some(() => [pick(KEYS), part()])),
    () => new Map(some(() => [part(), part()])),
    () => new Set(some(part)),
  ];
  return pick<() => unknown>(depth > 0 && below(4) > 0 ? containers : leaves)();
}

/** Returns a text that is equal for two values only if their types, contents and order are. */
export function exactTextOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return `${typeof value} ${Object.is(value, -0) ? '-0' : value}`;
  const type: string = Object.getPrototypeOf(value).constructor.name;
  if (value instanceof Date) return `Date ${value.getTime()}`;
  const parts = Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.entries(value);
  return `${type}(${parts.map(exactTextOf)})`;
}

/**
 * Checks that `Ketama` maps keys to the same servers as two memcached clients, using those clients' own test vectors.
 *
 * The files in testdata/ come from libmemcached 1.1 (test/fixtures/ketama.hpp and test/tests/memcached/ketama.cpp).
 * Each covers one mode, and lists the expected hash and server of 99 keys. The expected values for the `spymemcached`
 * mode come from spymemcached 2.12 (KetamaNodeLocatorTest and KetamaNodeKeyFormatterTest).
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { Ketama, type KetamaServer } from './index.ts';

const WEIGHTS = [600, 300, 200, 350, 1000, 800, 950, 100];
const servers = WEIGHTS.map((weight, i): KetamaServer => ({ host: `10.0.1.${i + 1}`, weight }));

interface Vector {
  readonly key: string;
  readonly hash: number;
  /** Only in the libmemcached vectors. The spymemcached file has no points. */
  readonly point: number | undefined;
  readonly host: string;
}

function vectorsIn(file: string): Vector[] {
  const lines = readFileSync(new URL(`testdata/${file}`, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');
  return lines.slice(2).map((line) => {
    const [key, hash, ...rest] = line.split('\t');
    const host = rest.pop()!;
    return { key: key!, hash: Number(hash), point: rest.length > 0 ? Number(rest[0]) : undefined, host };
  });
}

describe('ketama', () => {
  for (const [mode, file] of [
    ['weighted', 'ketama-libmemcached.txt'],
    ['libmemcached-spy', 'ketama-spymemcached.txt'],
  ] as const) {
    test(`maps every key to the same server as libmemcached in ${mode} mode`, () => {
      const ketama = Ketama.of(servers, mode);
      const vectors = vectorsIn(file);
      expect(vectors).toHaveLength(99);
      for (const { key, hash, point, host } of vectors) {
        expect(Ketama.hashOf(key)).toBe(hash);
        if (point !== undefined) expect(ketama.pointOf(hash).point).toBe(point);
        expect(ketama.pointOf(hash).server.host).toBe(host);
        expect(ketama.serverOf(key).host).toBe(host);
      }
    });

    test(`wraps a hash after the last point around to the first point in ${mode} mode`, () => {
      const ketama = Ketama.of(servers, mode);
      expect(Ketama.hashOf('VDEAAAAA')).toBe(0xfffcd1b5);
      expect(ketama.serverOf('VDEAAAAA')).toBe(ketama.continuum()[0]!.server);
    });
  }

  test('maps every key to the same server as the spymemcached client in spymemcached mode', () => {
    const local = (count: number): Ketama =>
      Ketama.of(
        Array.from({ length: count }, (_, i): KetamaServer => ({ host: '127.0.0.1', port: 10_000 + i })),
        'spymemcached',
      );
    const placed = (ketama: Ketama, keys: readonly string[]): number[] =>
      keys.map((key) => ketama.servers.indexOf(ketama.serverOf(key)));
    expect(placed(local(4), ['dustin', 'noelani', 'some other key'])).toEqual([0, 2, 0]);
    expect(placed(local(5), ['dustin', 'noelani', 'some other key'])).toEqual([0, 2, 4]);
    expect(placed(local(5), ['36', '10037', '22051', '49044'])).toEqual([2, 3, 1, 4]);
    const eight = Ketama.of(
      Array.from({ length: 8 }, (_, i) => ({ host: `10.0.1.${i + 1}` })),
      'spymemcached',
    );
    expect(placed(eight, ['137470', '137703', '137936', '138169', '138402'])).toEqual([1, 2, 0, 5, 7]);
    // After the last point, the ring wraps around.
    expect(local(4).continuum().at(-1)!.point).toBe(4_294_887_009);
    expect(placed(local(4), ['V5XS8C8N', '8KR2DKR2', 'L9KH6X4X'])).toEqual([3, 3, 3]);
  });

  test('gives each unweighted server 160 points in spymemcached mode, however many servers there are', () => {
    const servers = Array.from({ length: 25 }, (_, i): KetamaServer => ({ host: `h${i}` }));
    expect(Ketama.of(servers, 'spymemcached').continuum()).toHaveLength(25 * 160);
    const weighted = servers.map((server) => ({ ...server, weight: 1 }));
    expect(Ketama.of(weighted, 'spymemcached').continuum()).toHaveLength(25 * 156);
  });

  test('for colliding points, the earlier server wins in libmemcached and the later one in spymemcached', () => {
    const twice = [{ host: 'a' }, { host: 'a' }];
    expect(Ketama.of(twice).serverOf('k')).toBe(twice[0]);
    expect(Ketama.of(twice, 'libmemcached-spy').serverOf('k')).toBe(twice[0]);
    expect(Ketama.of(twice, 'spymemcached').serverOf('k')).toBe(twice[1]);
  });

  test('counts points in single precision', () => {
    const pointsOf = (of: readonly KetamaServer[], i: number): number =>
      Ketama.of(of)
        .continuum()
        .filter(({ server }) => server === of[i]).length;
    expect(servers.map((_, i) => pointsOf(servers, i))).toEqual([176, 88, 56, 104, 296, 236, 280, 28]);
    // In C's single precision, 1/25 · 160 / 4 · 25 is slightly less than 40.
    const equal = (n: number): number =>
      pointsOf(
        Array.from({ length: n }, (_, i): KetamaServer => ({ host: `h${i}` })),
        0,
      );
    expect([1, 2, 24, 25, 26, 47, 50, 55, 61, 71].map(equal)).toEqual([
      160, 160, 160, 156, 160, 156, 156, 156, 156, 156,
    ]);
  });

  test('hashes names as "host-i", as "host:port-i" unless the port is 11211, and always with the port for spymemcached', () => {
    const word = (text: string, at: number): number => createHash('md5').update(text).digest().readUInt32LE(at);
    const has = (ketama: Ketama, point: number): boolean => ketama.continuum().some((entry) => entry.point === point);
    expect(has(Ketama.of([{ host: 'a' }]), word('a-39', 12))).toBe(true);
    expect(has(Ketama.of([{ host: 'a', port: 11211 }]), word('a-0', 0))).toBe(true);
    expect(has(Ketama.of([{ host: 'a', port: 11212 }]), word('a:11212-7', 8))).toBe(true);
    expect(has(Ketama.of([{ host: 'a' }], 'spymemcached'), word('a:11211-7', 4))).toBe(true);
    expect(has(Ketama.of([{ host: 'a/10.0.0.1' }], 'spymemcached'), word('a/10.0.0.1:11211-7', 4))).toBe(true);
    expect(has(Ketama.of([{ host: 'a' }], 'libmemcached-spy'), word('/a:11211-7', 4))).toBe(true);
    const unweighted = Ketama.of([{ host: 'a', weight: 7 }], 'unweighted');
    expect(unweighted.continuum()).toHaveLength(100);
    expect(has(unweighted, word('a-99', 0))).toBe(true);
  });

  test('matches MD5 for keys of every length, including non-ASCII keys', () => {
    const reference = (key: string): number => createHash('md5').update(key).digest().readUInt32LE(0);
    for (let length = 0; length < 140; length++) {
      expect(Ketama.hashOf('k'.repeat(length))).toBe(reference('k'.repeat(length)));
      const mixed = `${'k'.repeat(length)}ü€😀`;
      expect(Ketama.hashOf(mixed)).toBe(reference(mixed));
    }
  });

  test('matches a linear search of the continuum', () => {
    const ketama = Ketama.of(servers);
    const continuum = ketama.continuum();
    for (const { point } of continuum.slice(0, 50))
      for (const hash of [point - 1, point, point + 1]) {
        const slow = continuum.find((entry) => entry.point >= hash) ?? continuum[0];
        expect(ketama.pointOf(hash)).toEqual(slow);
      }
  });

  test('rejects invalid servers', () => {
    expect(() => Ketama.of([])).toThrow(/1 to 65535 servers/);
    expect(() => Ketama.of([{ host: 'a', weight: 0 }])).toThrow(/weight of "a"/);
    expect(() => Ketama.of([{ host: 'a', port: -1 }])).toThrow(/port of "a"/);
    expect(() => Ketama.of([{ host: 'a' }], 'plain' as 'weighted')).toThrow(/mode must be one of weighted, /);
  });
});

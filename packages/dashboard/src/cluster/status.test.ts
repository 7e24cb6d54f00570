import { expect, test } from 'vitest';
import { clusterOf, member } from './cluster.fixture.ts';
import { acceptsWrites, type Member, storeAlarms } from './status.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];

function reporting(name: string, severity: 'alarm' | 'warning', message: string): Member {
  const stores = [
    { store: 'kv', problems: [{ code: 'no-leader', severity, message }], usedBytes: 0, quotaBytes: null },
  ] as const;
  return member(name, { health: { ...member(name).health!, stores } });
}

test('a cluster does not accept all writes while a range has no leader, although its core has one', () => {
  const cluster = clusterOf([n1, ...['n2', 'n3'].map((name) => reporting(name, 'alarm', 'no leader for range 4'))]);
  expect([acceptsWrites(cluster), storeAlarms(cluster)]).toEqual([false, ['no leader for range 4']]);
  expect(acceptsWrites(clusterOf([n1, n2, reporting('n3', 'warning', 'a replica is unreachable')]))).toBe(true);
});

test('a cluster is not said to accept writes while its leader is slow to respond', () => {
  expect(acceptsWrites(clusterOf([member('n1', { health: null }), n2, n3]))).toBe(false);
});

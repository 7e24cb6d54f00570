import type { MemberStatus, StoreHealth, StoreName } from '@quorate/cluster/client';
import { expect, test } from 'vitest';
import type { MemberHealth } from '../cluster/member-health.ts';
import { backupSource } from './backup-source.ts';

const storeOf = (store: StoreName): StoreHealth => ({ store, problems: [], usedBytes: 0, quotaBytes: null });
const memberOf = (name: string, ...stores: StoreHealth[]): MemberHealth => ({
  member: { name, peerAddress: `${name}:7410` } as MemberStatus,
  health: { memberId: 1, isReady: true, stores },
});

const earlier = memberOf('earlier', {
  ...storeOf('core'),
  problems: [{ code: 'earlier-release', severity: 'warning', message: '' }],
});
const plain = memberOf('plain', storeOf('core'));
const host = memberOf('host', storeOf('core'), storeOf('crdt'));

test('a host of the CRDT stores takes the backup', () => {
  expect(backupSource([earlier, plain, host], true)).toEqual({ address: 'host:7410', hasCrdt: true, warnings: [] });
});

test('without one, an upgraded member takes it, and warns of the stores that the others may host', () => {
  expect(backupSource([earlier, plain], true)).toEqual({
    address: 'plain:7410',
    hasCrdt: false,
    warnings: [expect.stringMatching(/^earlier runs an earlier release/)],
  });
});

test('an upgraded member also takes a backup that leaves the CRDT stores out', () => {
  expect(backupSource([earlier, host], false)).toEqual({ address: 'host:7410', hasCrdt: false, warnings: [] });
});

test('the connected member is asked if all members run the same release', () => {
  for (const member of [earlier, plain])
    expect(backupSource([member], true)).toEqual({ address: undefined, hasCrdt: false, warnings: [] });
});

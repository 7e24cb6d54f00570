import type { MemberStatus, StoreHealth, StoreName } from '@quorate/cluster/client';
import { expect, test } from 'vitest';
import type { MemberHealth } from '../cluster/member-health.ts';
import { backupSource } from './backup-source.ts';

const storeOf = (store: StoreName): StoreHealth => ({ store, problems: [], usedBytes: 0, quotaBytes: null });
const memberOf = (name: string, ...stores: StoreHealth[]): MemberHealth => ({
  member: { name, peerAddress: `${name}:7410` } as MemberStatus,
  health: { memberId: 1, isReady: true, stores },
});

const plain = memberOf('plain', storeOf('core'));
const host = memberOf('host', storeOf('core'), storeOf('crdt'));

test('a host of the CRDT stores takes the backup', () => {
  expect(backupSource([plain, host], true)).toEqual({ address: 'host:7410', hasCrdt: true, warnings: [] });
});

test('the connected member takes a backup without CRDT stores', () => {
  const connected = { address: undefined, hasCrdt: false, warnings: [] };
  expect(backupSource([plain], true)).toEqual(connected);
  expect(backupSource([plain, host], false)).toEqual(connected);
});

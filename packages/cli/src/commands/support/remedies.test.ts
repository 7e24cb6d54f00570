import { CoreError, parseAddress } from '@quorate/cluster/client';
import { DiskError, NetError } from '@quorate/env';
import { expect, test } from 'vitest';
import { remedyOf, withRemedy } from './remedies.ts';

test('an exceeded quota and a full disk get different advice', () => {
  expect(remedyOf(new CoreError('no-space', 'database space exceeded'))).toContain('quorate alarm disarm');
  expect(remedyOf(new DiskError('no-space', '/data', 'write /data: no space left'))).toContain('df -h');
});
test('falls back to the advice for the cause of an error', () => {
  const cause = new NetError('address-in-use', 'listen on 127.0.0.1:7410');
  expect(withRemedy(new Error('cannot start', { cause }))).toMatch(/^cannot start\n {2}ss -ltnp /);
});
test('prints only the message when there is no advice', () => {
  expect(withRemedy(new CoreError('key-empty', 'key is not provided'))).toBe('key is not provided');
});
test('redacts passwords in addresses', () => {
  expect(withRemedy(new Error('etcd at http://ann:s3cret@10.0.0.1:2379,http://b:2379 is away'))).toBe(
    'etcd at http://ann:…@10.0.0.1:2379,http://b:2379 is away',
  );
  expect(() => parseAddress('ann:s3cret@host:7410')).toThrow('"ann:…@host:7410" is not an address');
  expect(withRemedy(new Error('connect ECONNREFUSED 127.0.0.1:1'))).toBe('connect ECONNREFUSED 127.0.0.1:1');
});
test('a read-only file system gets mount advice instead of chown advice', () => {
  const cause = Object.assign(new Error('EROFS: read-only file system, open'), { code: 'EROFS' });
  const remedy = remedyOf(
    new Error('cannot start', { cause: new DiskError('permission-denied', '/data', '', { cause }) }),
  );
  expect(remedy).toContain('findmnt');
  expect(remedy).not.toContain('chown');
});

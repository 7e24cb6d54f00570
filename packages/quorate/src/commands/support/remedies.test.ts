import { CoreError, parseAddress } from '@quorate/cluster/client';
import { DiskError, NetError } from '@quorate/env';
import { expect, test } from 'vitest';
import { remedyOf, withRemedy } from './remedies.ts';

test('a quota that is used up is mended by other commands than a full disk', () => {
  expect(remedyOf(new CoreError('no-space', 'database space exceeded'))).toContain('quorate alarm disarm');
  expect(remedyOf(new DiskError('no-space', '/data', 'write /data: no space left'))).toContain('df -h');
});
test('what caused an error is looked at when the error itself has no remedy', () => {
  const cause = new NetError('address-in-use', 'listen on 127.0.0.1:7410');
  expect(withRemedy(new Error('cannot start', { cause }))).toMatch(/^cannot start\n {2}ss -ltnp /);
});
test('an error without a remedy is its message alone', () => {
  expect(withRemedy(new CoreError('key-empty', 'key is not provided'))).toBe('key is not provided');
});
test('a password in an address is not repeated', () => {
  expect(withRemedy(new Error('etcd at http://ann:s3cret@10.0.0.1:2379,http://b:2379 is away'))).toBe(
    'etcd at http://ann:…@10.0.0.1:2379,http://b:2379 is away',
  );
  expect(() => parseAddress('ann:s3cret@host:7410')).toThrow('"ann:…@host:7410" is not an address');
  expect(withRemedy(new Error('connect ECONNREFUSED 127.0.0.1:1'))).toBe('connect ECONNREFUSED 127.0.0.1:1');
});
test('a disk that is mounted read-only is not mended by another owner', () => {
  const cause = Object.assign(new Error('EROFS: read-only file system, open'), { code: 'EROFS' });
  const remedy = remedyOf(
    new Error('cannot start', { cause: new DiskError('permission-denied', '/data', '', { cause }) }),
  );
  expect(remedy).toContain('findmnt');
  expect(remedy).not.toContain('chown');
});

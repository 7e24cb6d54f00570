/** Password hashing that is compatible with etcd's, so that users can be migrated in either direction. */
import { createHmac, randomBytes } from 'node:crypto';
import { CoreError } from '@quorate/cluster/client';
import type { Passwords } from '@quorate/cluster/node';
import { HashingThread } from './hashing-thread.ts';

/** The bcrypt cost factor, which is etcd's default. Each increment doubles the time per hash. */
const COST = 10;
/** bcrypt ignores everything after this many bytes, so longer passwords with the same prefix would all match. */
const BYTES_MAX = 72;

const thread = new HashingThread();

export const passwords: Passwords = {
  async hash(password) {
    if (Buffer.byteLength(password) > BYTES_MAX) {
      throw new CoreError('invalid-request', `a password must not be longer than ${BYTES_MAX} bytes`);
    }
    return (await thread.run({ password, cost: COST })) as string;
  },
  matches: async (password, hash) => (await thread.run({ password, hash })) as boolean,
  sign: (secret, text) => createHmac('sha256', secret).update(text).digest('base64url'),
  secret: () => randomBytes(32).toString('base64url'),
};

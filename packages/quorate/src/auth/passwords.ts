/** Passwords as etcd keeps them, so that users can move from one to the other. */
import { createHmac, randomBytes } from 'node:crypto';
import { CoreError } from '@quorate/cluster/client';
import type { Passwords } from '@quorate/cluster/node';
import { HashingThread } from './hashing-thread.ts';

/** As etcd's default: each step doubles the time that a guess takes. */
const COST = 10;
/** What bcrypt looks at: two passwords that are alike so far would be one. */
const BYTES_MAX = 72;

const thread = new HashingThread();

export const passwords: Passwords = {
  async hash(password) {
    if (Buffer.byteLength(password) > BYTES_MAX) {
      throw new CoreError('invalid-request', `a password may have ${BYTES_MAX} bytes`);
    }
    return (await thread.run({ password, cost: COST })) as string;
  },
  matches: async (password, hash) => (await thread.run({ password, hash })) as boolean,
  sign: (secret, text) => createHmac('sha256', secret).update(text).digest('base64url'),
  secret: () => randomBytes(32).toString('base64url'),
};

import { crc32c } from '@quorate/patterns/integrity';
import type { Passwords } from '../core/users/passwords.ts';

const text = new TextEncoder();

/** Fast, insecure password hashing for simulations. */
export const openPasswords: Passwords = {
  hash: async (password) => `hash of ${password}`,
  matches: async (password, hash) => hash === `hash of ${password}`,
  sign: (secret, signed) => crc32c(0, text.encode(`${secret} ${signed}`)).toString(36),
  secret: () => 'secret',
};

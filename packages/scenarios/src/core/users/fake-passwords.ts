import type { Passwords } from '@quorate/cluster/node';

/** Fake password hashing and signing for simulation. It is fast and keeps the log readable, and is not secure. */
export const fakePasswords: Passwords = {
  hash: async (password) => hashOf(password),
  matches: async (password, hash) => hash === hashOf(password),
  sign: (secret, text) => `${secret}:${encodeURIComponent(text).replaceAll('.', '%2E')}`,
  secret: () => 'secret',
};

export function hashOf(password: string): string {
  return `hash of ${password}`;
}

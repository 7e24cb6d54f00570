import type { RandomStream } from '@quorate/env';

const BYTES = 8;

/** Returns a unique id: 64 random bits as 16 hexadecimal digits. */
export function randomName(random: Pick<RandomStream, 'fill'>): string {
  return Array.from(random.fill(new Uint8Array(BYTES)), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

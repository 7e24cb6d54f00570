/** The secret that shows that a visitor can read what the dashboard's server has printed or stored. */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { queryOf } from '@quorate/gateways/internal';

export const newAccessToken = (): string => randomBytes(24).toString('hex');

/** Whether a request has the token in its header `x-quorate-token`, or in its query parameter `token`. */
export function hasAccessToken({ headers, url = '' }: IncomingMessage, token: string): boolean {
  const presented = queryOf(url).get('token') ?? headers['x-quorate-token'];
  return typeof presented === 'string' && isSameSecret(presented, token);
}

/** Compares in constant time. */
export function isSameSecret(presented: string, secret: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(presented), digest(secret));
}

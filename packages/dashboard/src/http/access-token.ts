/** The secret that shows that a visitor can read what the dashboard's server has printed or stored. */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { queryOf } from '@quorate/gateways/internal';

export const newAccessToken = (): string => randomBytes(24).toString('hex');

/** Returns the query parameter `token` of a request, or else its header `x-quorate-token`. */
export function presentedToken({ headers, url = '' }: IncomingMessage): string | undefined {
  const presented = queryOf(url).get('token') ?? headers['x-quorate-token'];
  return typeof presented === 'string' ? presented : undefined;
}

export function hasAccessToken(request: IncomingMessage, token: string): boolean {
  const presented = presentedToken(request);
  return presented !== undefined && isSameSecret(presented, token);
}

/** Compares in constant time. */
export function isSameSecret(presented: string, secret: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(presented), digest(secret));
}

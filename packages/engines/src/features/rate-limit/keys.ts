import type { Quota, TokenBucket } from '../../ports/backend.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';

/** Printable ASCII is stored as it is, so that an operator can recognise it. */
const PLAIN_KEY = /^[ -~]{0,128}$/;
/** With three bytes per character, this and a plain key fit into the 600 bytes of a backend's names. */
const PLAIN_NAME_MAX = 150;

/** Gives each set of numbers its own counter. In a shared one, a short window would erase the history of a long one. */
export const withNumbers = (name: string, rule: TokenBucket | Quota): string =>
  'max' in rule ? `${name}@${rule.max}/${rule.windowMs}` : `${name}@${rule.burst}/${rule.perSecond}`;

/**
 * Returns the name under which the backend stores one key of a limit. Keys often come from a request, so any string
 * is accepted, and long or unusual ones are hashed. The separators are control characters, which no plain key contains.
 */
export function storedNameOf(name: string, key: unknown): string {
  if (typeof key !== 'string' && typeof key !== 'bigint' && !Number.isFinite(key))
    throw invalid(`key must be a string or a number, not ${shown(key)}`);
  const text = String(key);
  if (name.length <= PLAIN_NAME_MAX && PLAIN_KEY.test(text)) return `${name}\x1f${text}`;
  // JSON escapes unpaired surrogates, which would otherwise all encode to the same bytes.
  return `\x1e${fingerprintOf([[name, text]])}`;
}

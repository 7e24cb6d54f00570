/** A fingerprint that ignores the order of a request's fields, and the spacing of its JSON. */
import { isBytes, isPlain } from '@quorate/patterns/base';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';

/** Sorting needs several copies of a body, so a longer one is compared only as it was sent. */
const LENGTH_MAX = 2 ** 20;
const JSON_TYPE = /^[^;]*[/+]json\s*(;|$)/i;
const FORM_TYPE = /^application\/x-www-form-urlencoded\s*(;|$)/i;

const decoder = new TextDecoder('utf-8', { fatal: true });

/** @param body The bytes or the text of a body, or the JSON text of a parsed one. */
export function canonicalFingerprint(method: string, url: string, type: string, body: unknown): string {
  const [path = '', query = ''] = url.split(/\?(.*)/s);
  return fingerprintOf([method, path, sortedQuery(query), canonicalBody(type, body) ?? body]);
}

/** Nothing is decoded, and the values of one name keep their order, also as `a[]=1&a[]=2` or `a[0]=1&a[1]=2`. */
function sortedQuery(query: string): string {
  const nameOf = (pair: string): string => pair.split(/=|\[|%5B/i, 1)[0]!;
  const pairs = query.split('&');
  return pairs.sort((a, b) => compare(nameOf(a), nameOf(b))).join('&');
}

function canonicalBody(type: string, body: unknown): string | undefined {
  const isForm = FORM_TYPE.test(type);
  if (!isForm && !JSON_TYPE.test(type) && !type.startsWith('multipart/')) return undefined;
  if (!(typeof body === 'string' || isBytes(body)) || body.length > LENGTH_MAX) return undefined;
  try {
    const text = typeof body === 'string' ? body : decoder.decode(body);
    return isForm && !text.startsWith('{') ? sortedQuery(text) : JSON.stringify(JSON.parse(text, inOrder));
  } catch {
    // It is not JSON, or too deep. The handler decides what that means.
    return undefined;
  }
}

/** A number keeps its digits, because two IDs beyond 2^53 can round to the same double. */
function inOrder(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value === 'number') return `n${context?.source ?? value}`;
  if (typeof value === 'string') return `s${value}`;
  return isPlain(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => compare(a, b))) : value;
}

const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b));

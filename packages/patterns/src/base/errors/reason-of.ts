import { fieldOf } from './field-of.ts';

const FIELDS = ['message', 'errors', 'cause', 'code', 'name'];
/** Limits recursion, because an error can be its own cause. */
const DEPTH_MAX = 5;

/**
 * Returns a one-string description of any thrown value. It includes `cause`, where `fetch` puts the real reason, and
 * `errors`, where a failed connection to several addresses does. It also handles `undefined` and arbitrary objects.
 */
export function reasonOf(error: unknown, depth: number = DEPTH_MAX): string {
  try {
    const [message, errors, cause, code, name] = FIELDS.map((field) => fieldOf(error, field));
    let text = typeof message === 'string' ? message : '';
    if (text === '' && Array.isArray(errors) && depth > 0)
      text = errors.map((each) => reasonOf(each, depth - 1)).join(', ');
    // A `using` block threw, and then its disposal threw as well.
    const { suppressed, error: later } = Object(error);
    if (name === 'SuppressedError' && depth > 0)
      text = `${reasonOf(suppressed, depth - 1)}, then ${reasonOf(later, depth - 1)}`;
    if (text === '') text = String(code ?? (error instanceof Error ? name : error));
    if (text === '[object Object]') text = jsonOf(error as object);
    if (text === '[object Response]') text = `status ${Object(error).status}`;
    // Truncate the text: it is stored in journals and tables that have size limits.
    if (text.length > 10_000) text = `${text.slice(0, 10_000)}…`;
    if (cause === undefined || cause === null || depth === 0) return text;
    const why = reasonOf(cause, depth - 1);
    return text.includes(why) ? text : `${text}: ${why}`;
  } catch {
    return 'an object that cannot be shown';
  }
}

/**
 * Serialises an object. If it is circular (like an HTTP client's response) or holds a BigInt, keeps only primitives.
 */
function jsonOf(object: object): string {
  try {
    return JSON.stringify(object);
  } catch {
    const simple = Object.entries(object).filter(([, value]) => Object(value) !== value);
    return JSON.stringify(Object.fromEntries(simple), (_, value) => (typeof value === 'bigint' ? `${value}` : value));
  }
}

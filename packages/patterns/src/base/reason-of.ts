import { fieldOf } from './field-of.ts';

const FIELDS = ['message', 'errors', 'cause', 'code', 'name'];
/** Who wraps an error in itself says it once. */
const DEPTH_MAX = 5;

/**
 * What went wrong, as one text, whatever was thrown. `fetch` says it only in the `cause` of its error, and a connection to several addresses only in `errors`; what was
 * thrown may also be nothing, or an object that is no text.
 */
export function reasonOf(error: unknown, depth: number = DEPTH_MAX): string {
  try {
    const [message, errors, cause, code, name] = FIELDS.map((field) => fieldOf(error, field));
    let text = typeof message === 'string' ? message : '';
    if (text === '' && Array.isArray(errors) && depth > 0)
      text = errors.map((each) => reasonOf(each, depth - 1)).join(', ');
    // Work has failed, and then the end of its `using` too.
    const { suppressed, error: later } = Object(error);
    if (name === 'SuppressedError' && depth > 0)
      text = `${reasonOf(suppressed, depth - 1)}, then ${reasonOf(later, depth - 1)}`;
    if (text === '') text = String(code ?? (error instanceof Error ? name : error));
    if (text === '[object Object]') text = jsonOf(error as object);
    if (text === '[object Response]') text = `status ${Object(error).status}`;
    // It is written into journals and tables, which refuse what is too large.
    if (text.length > 10_000) text = `${text.slice(0, 10_000)}…`;
    if (cause === undefined || cause === null || depth === 0) return text;
    const why = reasonOf(cause, depth - 1);
    return text.includes(why) ? text : `${text}: ${why}`;
  } catch {
    return 'an object that cannot be shown';
  }
}

/** Of what contains itself, as the response of an HTTP client does, or a BigInt: its simple fields. */
function jsonOf(object: object): string {
  try {
    return JSON.stringify(object);
  } catch {
    const simple = Object.entries(object).filter(([, value]) => Object(value) !== value);
    return JSON.stringify(Object.fromEntries(simple), (_, value) => (typeof value === 'bigint' ? `${value}` : value));
  }
}

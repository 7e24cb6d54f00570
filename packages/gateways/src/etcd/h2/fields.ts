/**
 * Classifies header fields, to validate requests and their trailers (RFC 9113, section 8). A field is classified
 * once, when it enters the HPACK table. For a repeated field, validation only combines these bits.
 */
import { type HeaderList, header } from './header-list.ts';

export const Part = {
  regular: 1,
  method: 2,
  scheme: 4,
  path: 8,
  authority: 16,
  status: 32,
  contentLength: 64,
  /** `te: trailers`. Any other value of `te` is malformed. */
  te: 128,
  malformed: 256,
} as const;

const PSEUDO = Part.method | Part.scheme | Part.path | Part.authority | Part.status;

const SPECIAL: ReadonlyMap<string, readonly [part: number, value: RegExp]> = new Map<string, [number, RegExp]>([
  [':method', [Part.method, /^[!#$%&'*+.^_`|~\w-]+$/]],
  [':scheme', [Part.scheme, /^[A-Za-z][A-Za-z\d+.-]*$/]],
  [':path', [Part.path, /./]],
  [':authority', [Part.authority, /^/]],
  [':status', [Part.status, /^\d{3}$/]],
  ['content-length', [Part.regular | Part.contentLength, /^\d{1,15}$/]],
  ['te', [Part.regular | Part.te, /^trailers$/i]],
  // HTTP/2 forbids the connection-specific headers of HTTP/1.1.
  ...['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade'].map(
    (name): [string, [number, RegExp]] => [name, [Part.malformed, /^/]],
  ),
]);

/** Marks the first characters of the names in `SPECIAL`, so that most names skip the map lookup. */
const SPECIAL_FIRST = Uint8Array.from({ length: 256 }, (_, code) =>
  Number([...SPECIAL.keys()].some((name) => name.charCodeAt(0) === code)),
);

/** Returns the `Part` bits of a header field. */
export function partOf(name: string, value: string): number {
  if (!isValue(value)) return Part.malformed;
  if (SPECIAL_FIRST[name.charCodeAt(0)] === 1) {
    const special = SPECIAL.get(name);
    if (special !== undefined) return special[1].test(value) ? special[0] : Part.malformed;
  }
  return isName(name) ? Part.regular : Part.malformed;
}

/**
 * Whether a name has no upper case, whitespace, control characters or colons (section 8.2.1). A loop is faster than a
 * regular expression here.
 */
function isName(name: string): boolean {
  const { length } = name;
  for (let i = 0; i < length; i++) {
    const code = name.charCodeAt(i);
    if (code <= 0x20 || code >= 0x7f || code === 0x3a || (code >= 0x41 && code <= 0x5a)) return false;
  }
  return length > 0;
}

/** Whether a value has no CR, LF or NUL, and no leading or trailing whitespace. */
export function isValue(value: string): boolean {
  const { length } = value;
  for (let i = 0; i < length; i++) {
    const code = value.charCodeAt(i);
    if (code <= 13 && (code === 0 || code === 10 || code === 13)) return false;
  }
  return length === 0 || !(isBlank(value.charCodeAt(0)) || isBlank(value.charCodeAt(length - 1)));
}

const isBlank = (code: number): boolean => code === 0x20 || code === 9;

/**
 * Adds a field's bits to `form`, the bits of the fields before it. A repeated pseudo-header, or one after a regular
 * field, is malformed.
 */
export function combine(form: number, part: number): number {
  return (part & PSEUDO) !== 0 && (form & (part | Part.regular)) !== 0 ? form | Part.malformed : form | part;
}

const REQUEST = Part.method | Part.scheme | Part.path;

export function isRequest(form: number, headers: HeaderList): boolean {
  if ((form & (REQUEST | Part.status | Part.malformed)) === REQUEST) return true;
  const isConnect = (form & (PSEUDO | Part.malformed)) === (Part.method | Part.authority);
  return isConnect && header(headers, ':method') === 'CONNECT';
}

export const isTrailers = (form: number): boolean => (form & (PSEUDO | Part.malformed)) === 0;

/** Returns the `content-length` of a message: −1 if it is absent, or undefined if it has conflicting values. */
export function bodyLengthOf(form: number, headers: HeaderList): number | undefined {
  if ((form & Part.contentLength) === 0) return -1;
  const length = header(headers, 'content-length');
  for (let i = 0; i < headers.length; i += 2)
    if (headers[i] === 'content-length' && headers[i + 1] !== length) return undefined;
  return Number(length);
}

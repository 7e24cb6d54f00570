/**
 * What a header field is, and which fields a message may have (RFC 9113, section 8). Looked at once, when a field enters the table: of a field that is sent
 * again and again, only these bits are left to combine.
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
  /** `te: trailers`, whose other values are malformed. */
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
  // What HTTP/1.1 says about a connection has no meaning here.
  ...['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade'].map(
    (name): [string, [number, RegExp]] => [name, [Part.malformed, /^/]],
  ),
]);

/** What the special names begin with: others need not be looked for. */
const SPECIAL_FIRST = Uint8Array.from({ length: 256 }, (_, code) =>
  Number([...SPECIAL.keys()].some((name) => name.charCodeAt(0) === code)),
);

/** The parts of a field. */
export function partOf(name: string, value: string): number {
  if (!isValue(value)) return Part.malformed;
  if (SPECIAL_FIRST[name.charCodeAt(0)] === 1) {
    const special = SPECIAL.get(name);
    if (special !== undefined) return special[1].test(value) ? special[0] : Part.malformed;
  }
  return isName(name) ? Part.regular : Part.malformed;
}

/** No upper case, no blanks or controls, no colon: section 8.2.1. Loops are quicker here than expressions. */
function isName(name: string): boolean {
  const { length } = name;
  for (let i = 0; i < length; i++) {
    const code = name.charCodeAt(i);
    if (code <= 0x20 || code >= 0x7f || code === 0x3a || (code >= 0x41 && code <= 0x5a)) return false;
  }
  return length > 0;
}

/** Neither a line break nor a zero, and no blanks around it. */
export function isValue(value: string): boolean {
  const { length } = value;
  for (let i = 0; i < length; i++) {
    const code = value.charCodeAt(i);
    if (code <= 13 && (code === 0 || code === 10 || code === 13)) return false;
  }
  return length === 0 || !(isBlank(value.charCodeAt(0)) || isBlank(value.charCodeAt(length - 1)));
}

const isBlank = (code: number): boolean => code === 0x20 || code === 9;

/** `form` and one more field: pseudo-headers come first, each once. */
export function combine(form: number, part: number): number {
  return (part & PSEUDO) !== 0 && (form & (part | Part.regular)) !== 0 ? form | Part.malformed : form | part;
}

const REQUEST = Part.method | Part.scheme | Part.path;

export function isRequest(form: number, headers: HeaderList): boolean {
  if ((form & (REQUEST | Part.status | Part.malformed)) === REQUEST) return true;
  const isConnect = (form & (PSEUDO | Part.malformed)) === (Part.method | Part.authority);
  return isConnect && header(headers, ':method') === 'CONNECT';
}

export const isResponse = (form: number): boolean => (form & (PSEUDO | Part.malformed)) === Part.status;
export const isTrailers = (form: number): boolean => (form & (PSEUDO | Part.malformed)) === 0;

/** Bytes that the data of a message must have; −1 when it does not say, undefined when it says two things. */
export function bodyLengthOf(form: number, headers: HeaderList): number | undefined {
  if ((form & Part.contentLength) === 0) return -1;
  const length = header(headers, 'content-length');
  for (let i = 0; i < headers.length; i += 2)
    if (headers[i] === 'content-length' && headers[i + 1] !== length) return undefined;
  return Number(length);
}

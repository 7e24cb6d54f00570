/** What parsers have made of a body, as something that can be compared. Plain JSON stays as it is. */
import { isBytes } from '@quorate/patterns/base';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';

type Members = Readonly<Record<string, unknown>>;

/** A file of a form, as multer, formidable, express-fileupload or `@fastify/multipart` leave it. */
interface UploadedFile {
  readonly fieldname?: string;
  readonly mimetype?: string;
  readonly originalname?: string;
  readonly originalFilename?: string;
  readonly filename?: string;
  readonly name?: string;
  readonly size?: number;
  readonly md5?: string;
  readonly buffer?: unknown;
  readonly data?: unknown;
  readonly _buf?: unknown;
}

const isObject = (value: unknown): value is Members => typeof value === 'object' && value !== null;

export async function comparable(body: unknown): Promise<unknown> {
  if (!isObject(body) || isBytes(body)) return typeof body === 'bigint' ? String(body) : body;
  const blobs: Blob[] = [];
  const large: unknown[] = [];
  let text = textOf(partsOf(body) ?? body, (value) => {
    if (value instanceof Blob) blobs.push(value);
    return withMarks(asJson(value), large);
  });
  for (const [i, bytes] of large.entries()) text = text.replace(JSON.stringify(markOf(i)), () => JSON.stringify(bytes));
  if (blobs.length === 0) return text;
  return fingerprintOf([
    text,
    ...(await Promise.all(blobs.map(async (blob) => new Uint8Array(await blob.arrayBuffer())))),
  ]);
}

/** `JSON.parse` takes what is nested deeper than `JSON.stringify` can follow. That is the sender's mistake. */
function textOf(body: unknown, replaced: (value: unknown) => unknown): string {
  try {
    return JSON.stringify(body, (_name, value: unknown) => replaced(value));
  } catch (error) {
    // A stack that is used up does not always show as a `RangeError`.
    if (!(error instanceof RangeError) && !isDeep(body)) throw error;
    const refusal = invalid('the request body is nested too deeply, or is too large, to be compared');
    throw Object.assign(refusal, { status: 400, statusCode: 400 });
  }
}

const DEEP = 500;

/** Without recursion. What comes again, as in a circle, counts once. */
function isDeep(body: unknown): boolean {
  const depths = new Map<unknown, number>([[body, 0]]);
  for (const [value, depth] of depths) {
    if (depth > DEEP) return true;
    if (!isObject(value) || ArrayBuffer.isView(value)) continue;
    for (const part of Object.values(value)) if (isObject(part) && !depths.has(part)) depths.set(part, depth + 1);
  }
  return false;
}

const isLarge = (value: unknown): boolean => isBytes(value) && value.length > 2 ** 20;
const markOf = (index: number): string => `\0bytes ${index}`;

/** Moves large bytes to `large`, for a replacer would be called for each byte. They are still spelled out, as in the fingerprints that are stored. */
function withMarks(holder: unknown, large: unknown[]): unknown {
  if (!isObject(holder) || ArrayBuffer.isView(holder) || !Object.values(holder).some(isLarge)) return holder;
  const marked = (value: unknown): unknown => (isLarge(value) ? markOf(large.push(value) - 1) : value);
  if (Array.isArray(holder)) return holder.map(marked);
  return Object.fromEntries(Object.entries(holder).map(([name, value]) => [name, marked(value)]));
}

/** Of a Map, a Set, URLSearchParams, FormData and a class with private fields JSON keeps only `{}`. */
function asJson(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (!isObject(value) || Array.isArray(value) || ArrayBuffer.isView(value)) return value;
  if (value instanceof ArrayBuffer) return fingerprintOf([new Uint8Array(value)]);
  if (value instanceof Blob) return [value['name'], value.type];
  // The handler would find it empty.
  if (Symbol.iterator in value && typeof value['next'] === 'function') return {};
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)];
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!isObject(prototype) || prototype === Object.prototype || Object.keys(value).length > 0) return value;
  const getters = Object.entries(Object.getOwnPropertyDescriptors(prototype)).filter(
    ([name, { get }]) => get && name !== '__proto__',
  );
  if (getters.length === 0) return spelled(value);
  return Object.fromEntries(getters.map(([name]) => [name, value[name]]));
}

/** One that shows nothing else of itself may have a `valueOf` or a `toString`. */
function spelled(value: object): unknown {
  const plain: unknown = value.valueOf?.();
  const text = String(plain === value ? value.toString() : plain);
  return plain === undefined || text.startsWith('[object ') ? {} : text;
}

/** With the files that middleware of Express has taken out of it: one, a list, or those of each field. */
export function withFiles(body: unknown, files: unknown): Promise<unknown> {
  const fields = !isObject(files) ? [] : Object.entries(typeof files['size'] === 'number' ? [files] : files);
  const each = fields.map(([field, some]) => [field, [some].flat().filter(isObject).map(fileOf)]);
  return comparable(each.length === 0 ? body : [body, each]);
}

/** Of one that is not in memory, its name and size. multer draws a new `filename` each time. */
function fileOf(file: UploadedFile): unknown {
  const { fieldname, mimetype, size, md5 } = file;
  const name = file.originalname ?? file.originalFilename ?? file.filename ?? file.name;
  const bytes = [file.buffer, file.data, file._buf].find(isBytes);
  return [fieldname, name, mimetype, size, md5, bytes && fingerprintOf([bytes])];
}

/** `@fastify/multipart` leaves parts that each refer to the form that they are in. Undefined for any other body. */
function partsOf(body: Members): unknown {
  const isPart = (value: unknown): value is Members =>
    isObject(value) && isObject(value['fields']) && Object.values(value['fields']).flat().includes(value);
  const entries = Object.entries(body).map(([name, part]): [string, unknown[]] => [name, [part].flat()]);
  if (!entries.some(([, parts]) => parts.some(isPart))) return undefined;
  const held = (part: unknown): unknown => (isPart(part) ? (part['value'] ?? fileOf(part)) : part);
  return entries.map(([name, parts]) => [name, parts.map(held)]);
}

/** Turns a parsed request body into a value that can be fingerprinted. For plain JSON, that is its text. */
import { isBytes } from '@quorate/patterns/base';
import { invalid } from '../../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';

type Members = Readonly<Record<string, unknown>>;

/** An uploaded file, as multer, formidable, express-fileupload or `@fastify/multipart` describe it. */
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
    return withPlaceholders(asJson(value), large);
  });
  for (const [i, bytes] of large.entries())
    text = text.replace(JSON.stringify(placeholderOf(i)), () => JSON.stringify(bytes));
  if (blobs.length === 0) return text;
  return fingerprintOf([
    text,
    ...(await Promise.all(blobs.map(async (blob) => new Uint8Array(await blob.arrayBuffer())))),
  ]);
}

/** `JSON.parse` accepts deeper nesting than `JSON.stringify` can handle. Such a body is the client's mistake. */
function textOf(body: unknown, replace: (value: unknown) => unknown): string {
  try {
    return JSON.stringify(body, (_name, value: unknown) => replace(value));
  } catch (error) {
    // A stack overflow is not always reported as a `RangeError`.
    if (!(error instanceof RangeError) && !isDeep(body)) throw error;
    const refusal = invalid('the request body is nested too deeply, or is too large, to be compared');
    throw Object.assign(refusal, { status: 400, statusCode: 400 });
  }
}

const DEEP = 500;

/** Uses no recursion. An object that occurs several times, as in a cycle, counts once. */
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
const placeholderOf = (index: number): string => `\0bytes ${index}`;

/**
 * Moves large byte arrays to `large`, because a replacer would be called for each of their bytes. The caller puts their
 * JSON back afterwards, so that the result still matches stored fingerprints.
 */
function withPlaceholders(holder: unknown, large: unknown[]): unknown {
  if (!isObject(holder) || ArrayBuffer.isView(holder) || !Object.values(holder).some(isLarge)) return holder;
  const replaced = (value: unknown): unknown => (isLarge(value) ? placeholderOf(large.push(value) - 1) : value);
  if (Array.isArray(holder)) return holder.map(replaced);
  return Object.fromEntries(Object.entries(holder).map(([name, value]) => [name, replaced(value)]));
}

/** JSON would turn a Map, a Set, URLSearchParams, FormData or a class with private fields into `{}`. */
function asJson(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (!isObject(value) || Array.isArray(value) || ArrayBuffer.isView(value)) return value;
  if (value instanceof ArrayBuffer) return fingerprintOf([new Uint8Array(value)]);
  if (value instanceof Blob) return [value['name'], value.type];
  // Reading an iterator would leave it empty for the handler.
  if (Symbol.iterator in value && typeof value['next'] === 'function') return {};
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)];
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!isObject(prototype) || prototype === Object.prototype || Object.keys(value).length > 0) return value;
  const getters = Object.entries(Object.getOwnPropertyDescriptors(prototype)).filter(
    ([name, { get }]) => get && name !== '__proto__',
  );
  if (getters.length === 0) return primitiveOf(value);
  return Object.fromEntries(getters.map(([name]) => [name, value[name]]));
}

/** An object without visible properties may reveal its content through `valueOf` or `toString`. */
function primitiveOf(value: object): unknown {
  const plain: unknown = value.valueOf?.();
  const text = String(plain === value ? value.toString() : plain);
  return plain === undefined || text.startsWith('[object ') ? {} : text;
}

/**
 * Includes the files that upload middleware has moved out of the body: one file, a list, or the files of each field.
 */
export function withFiles(body: unknown, files: unknown): Promise<unknown> {
  const fields = !isObject(files) ? [] : Object.entries(typeof files['size'] === 'number' ? [files] : files);
  const each = fields.map(([field, some]) => [field, [some].flat().filter(isObject).map(fileOf)]);
  return comparable(each.length === 0 ? body : [body, each]);
}

/** A file on disk is compared by name and size. `filename` comes late, because multer makes it random. */
function fileOf(file: UploadedFile): unknown {
  const { fieldname, mimetype, size, md5 } = file;
  const name = file.originalname ?? file.originalFilename ?? file.filename ?? file.name;
  const bytes = [file.buffer, file.data, file._buf].find(isBytes);
  return [fieldname, name, mimetype, size, md5, bytes && fingerprintOf([bytes])];
}

/**
 * Each part from `@fastify/multipart` refers back to its form, which is a cycle. Returns undefined for other bodies.
 */
function partsOf(body: Members): unknown {
  const isPart = (value: unknown): value is Members =>
    isObject(value) && isObject(value['fields']) && Object.values(value['fields']).flat().includes(value);
  const entries = Object.entries(body).map(([name, part]): [string, unknown[]] => [name, [part].flat()]);
  if (!entries.some(([, parts]) => parts.some(isPart))) return undefined;
  const held = (part: unknown): unknown => (isPart(part) ? (part['value'] ?? fileOf(part)) : part);
  return entries.map(([name, parts]) => [name, parts.map(held)]);
}

/** What parsers have made of a body, as something that can be compared. Plain JSON stays as it is. */
import { fingerprintOf } from '../once/fingerprint.ts';

type Members = Readonly<Record<string, unknown>>;

/** A file of a form, as multer, express-fileupload or `@fastify/multipart` leave it. */
interface UploadedFile {
  readonly originalname?: string;
  readonly filename?: string;
  readonly name?: string;
  readonly size?: number;
  readonly md5?: string;
  readonly buffer?: unknown;
  readonly data?: unknown;
  readonly _buf?: unknown;
}

const isObject = (value: unknown): value is Members => typeof value === 'object' && value !== null;

export function comparable(body: unknown): unknown {
  if (!isObject(body) || body instanceof Uint8Array) return typeof body === 'bigint' ? String(body) : body;
  return JSON.stringify(partsOf(body) ?? body, (_name, value: unknown) => {
    if (typeof value === 'bigint') return String(value);
    if (value instanceof ArrayBuffer) return fingerprintOf([new Uint8Array(value)]);
    if (value instanceof Blob) return { name: (value as File).name, size: value.size };
    // JSON keeps only {} of a Map, a Set, URLSearchParams and FormData.
    return isObject(value) && Symbol.iterator in value && !Array.isArray(value) && !ArrayBuffer.isView(value)
      ? [...(value as Iterable<unknown>)]
      : value;
  });
}

/** With the files that middleware of Express has taken out of it: one, a list, or those of each field. */
export function withFiles(body: unknown, files: unknown): unknown {
  if (!isObject(files)) return comparable(body);
  const each = 'size' in files && typeof files['size'] === 'number' ? [files] : Object.values(files).flat();
  return each.length === 0 ? comparable(body) : comparable([body, each.filter(isObject).map(fileOf)]);
}

/** Of one that is not in memory, its name and size. multer draws a new `filename` each time. */
function fileOf({ originalname, filename, name, size, md5, buffer, data, _buf }: UploadedFile): unknown {
  const bytes = [buffer, data, _buf].find((each) => each instanceof Uint8Array);
  return [originalname ?? filename ?? name, size, md5, bytes && fingerprintOf([bytes])];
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

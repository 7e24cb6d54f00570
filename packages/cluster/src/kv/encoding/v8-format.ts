/**
 * The constants of V8's serialisation format, in which Deno KV stores values.
 *
 * The format is implemented here instead of with `node:v8` for two reasons. The API also runs in browsers. And Deno
 * cannot read the typed arrays that `v8.serialize` writes.
 */

export const VERSION_TAG = 0xff;
export const WRITTEN_VERSION = 15;
export const OLDEST_VERSION = 13;
export const NEWEST_VERSION = 16;

/** Bounds recursion. */
export const DEPTH_MAX = 1000;

export const Tag = {
  padding: 0x00,
  hole: 0x2d,
  undefined: 0x5f,
  null: 0x30,
  true: 0x54,
  false: 0x46,
  int32: 0x49,
  uint32: 0x55,
  double: 0x4e,
  bigint: 0x5a,
  utf8String: 0x53,
  oneByteString: 0x22,
  twoByteString: 0x63,
  reference: 0x5e,
  beginObject: 0x6f,
  endObject: 0x7b,
  beginSparseArray: 0x61,
  endSparseArray: 0x40,
  beginDenseArray: 0x41,
  endDenseArray: 0x24,
  date: 0x44,
  trueObject: 0x79,
  falseObject: 0x78,
  numberObject: 0x6e,
  bigintObject: 0x7a,
  stringObject: 0x73,
  regExp: 0x52,
  beginMap: 0x3b,
  endMap: 0x3a,
  beginSet: 0x27,
  endSet: 0x2c,
  arrayBuffer: 0x42,
  resizableArrayBuffer: 0x7e,
  view: 0x56,
  hostObject: 0x5c,
  error: 0x72,
} as const;

export const ErrorTag = { message: 0x6d, cause: 0x63, stack: 0x73, end: 0x2e } as const;

/** The letters that mark the subclasses of `Error`. */
export const ERROR_CLASSES: ReadonlyMap<string, ErrorConstructor> = new Map<string, ErrorConstructor>([
  ['E', EvalError],
  ['R', RangeError],
  ['F', ReferenceError],
  ['S', SyntaxError],
  ['T', TypeError],
  ['U', URIError],
]);

/** The flags of a regular expression, from the lowest bit. */
export const REGEXP_FLAGS = 'gimyusldv';

type ViewClass = (new (
  buffer: ArrayBuffer,
  offset: number,
  length: number,
) => ArrayBufferView) & {
  readonly BYTES_PER_ELEMENT?: number;
};

/** The views of a buffer with their letters, in the order in which Node.js numbers them as host objects. */
export const VIEWS: readonly (readonly [letter: string, type: ViewClass])[] = [
  ['b', Int8Array],
  ['B', Uint8Array],
  ['C', Uint8ClampedArray],
  ['w', Int16Array],
  ['W', Uint16Array],
  ['d', Int32Array],
  ['D', Uint32Array],
  ['f', Float32Array],
  ['F', Float64Array],
  ['?', DataView],
  // A Buffer of Node.js.
  ['B', Uint8Array],
  ['q', BigInt64Array],
  ['Q', BigUint64Array],
];

/**
 * Protobuf's JSON mapping as etcd's gateway uses it: `.proto` field names, 64-bit integers as strings, defaults
 * omitted.
 */
import { isBytes } from '@quorate/patterns/base';
import type { Field, MessageType } from './message.ts';
import { DEPTH_MAX, ProtobufError } from './reader.ts';
import { runsOf } from './slices.ts';

export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

export function toJson<T>(type: MessageType<T>, message: T): Json {
  const out: Record<string, Json> = {};
  for (const field of type.fields) {
    const value = (message as Record<string, unknown>)[field.name];
    if (isAbsent(field, value)) continue;
    out[field.protoName] = field.type.repeated
      ? (value as readonly unknown[]).map((element) => elementToJson(field, element))
      : elementToJson(field, value);
  }
  return out;
}

/** Appends the text of `toJson`'s result to `parts`. Yields between slices. */
export function* toJsonInSlices<T>(type: MessageType<T>, message: T, parts: Buffer[]): Generator<undefined, void> {
  const write = (text: string): void => void parts.push(Buffer.from(text));
  let opening = '{';
  for (const field of type.fields) {
    const value = (message as Record<string, unknown>)[field.name];
    if (isAbsent(field, value)) continue;
    const isList = field.type.repeated === true;
    let before = `${opening}"${field.protoName}":${isList ? '[' : ''}`;
    opening = ',';
    for (const run of runsOf(field, value)) {
      write(before);
      before = ',';
      if ('large' in run) yield* toJsonInSlices(field.type.message!(), run.large, parts);
      else write(JSON.stringify(run.elements.map((element) => elementToJson(field, element))).slice(1, -1));
      if (isList) yield undefined;
    }
    if (isList) write(']');
  }
  write(opening === '{' ? '{}' : '}');
}

function isAbsent(field: Field, value: unknown): boolean {
  if (value === undefined || value === field.type.absent) return true;
  if (field.oneof !== undefined) return false;
  return (Array.isArray(value) || isBytes(value)) && value.length === 0;
}

function elementToJson(field: Field, value: unknown): Json {
  switch (field.type.kind) {
    case 'int':
    case 'uint':
      return (field.type.exact?.of(value as number) ?? BigInt(value as number)).toString();
    case 'bytes':
      return toBuffer(value as Uint8Array).toString('base64');
    case 'enum':
      return field.type.names?.[value as number] ?? (value as number);
    case 'message':
      return toJson(field.type.message!(), value as object);
    case 'uint32':
    case 'bool':
    case 'string':
      return value as Json;
  }
}

const toBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** @throws ProtobufError if a field has an invalid value. The message names the field. */
export function fromJson<T>(type: MessageType<T>, json: Json, depth = 0): T {
  if (depth > DEPTH_MAX) throw new ProtobufError(`messages are embedded more than ${DEPTH_MAX} deep`);
  if (json === null || typeof json !== 'object' || Array.isArray(json)) {
    throw new ProtobufError(`${type.name}: expected a JSON object, got ${quoted(json)}`);
  }
  const out = type.create() as Record<string, unknown>;
  for (const [name, value] of Object.entries(json)) {
    const field = type.fields.find((one) => one.protoName === name || one.name === name);
    // Ignore nulls and unknown fields, which a newer client may send.
    if (field === undefined || value === null) continue;
    out[field.name] = (field.type.repeated ? listFromJson : elementFromJson)(type, field, value, depth);
  }
  return out as T;
}

function listFromJson<T>(type: MessageType<T>, field: Field, json: Json, depth: number): unknown[] {
  if (!Array.isArray(json)) throw mismatch(type, field, 'an array', json);
  return json.map((element: Json) => elementFromJson(type, field, element, depth));
}

function elementFromJson<T>(type: MessageType<T>, field: Field, json: Json, depth: number): unknown {
  switch (field.type.kind) {
    case 'int':
    case 'uint':
    case 'uint32':
      return integerFromJson(type, field, json);
    case 'bytes':
      return bytesFromJson(type, field, json);
    case 'string':
      if (typeof json !== 'string') throw mismatch(type, field, 'a string', json);
      return json;
    case 'bool':
      if (typeof json !== 'boolean') throw mismatch(type, field, 'true or false', json);
      return json;
    case 'enum':
      return enumFromJson(type, field, json);
    case 'message':
      return fromJson(field.type.message!(), json, depth + 1);
  }
}

/**
 * Matches standard or URL-safe base64, padded or not, as the JSON mapping requires. Like etcd, we remove line breaks
 * first.
 */
const BASE64 = /^(?:[A-Za-z0-9+/]*|[A-Za-z0-9_-]*)(={0,2})$/;

function bytesFromJson<T>(type: MessageType<T>, field: Field, json: Json): Buffer {
  const text = typeof json === 'string' ? json.replace(/[\r\n]+/g, '') : '*';
  const padding = BASE64.exec(text)?.[1];
  // One leftover character holds only 6 bits of a byte, so the text is truncated (RFC 4648, section 4).
  const isWhole = padding === '' ? text.length % 4 !== 1 : text.length % 4 === 0;
  if (padding === undefined || !isWhole) throw mismatch(type, field, 'base64', json);
  return Buffer.from(text, 'base64');
}

/** Parses an integer. As in the binary format, a value outside the safe range is rounded unless it is an id. */
function integerFromJson<T>(type: MessageType<T>, field: Field, json: Json): number {
  const text = typeof json === 'number' && Number.isInteger(json) ? BigInt(json).toString() : json;
  if (typeof text !== 'string' || !/^-?\d{1,20}$/.test(text)) throw mismatch(type, field, 'an integer', json);
  // The maximum int64 and uint64 values are not representable, so `JSON.parse` has rounded them up.
  const value = json === 2 ** 63 || json === 2 ** 64 ? BigInt(json) - 1n : BigInt(text);
  const { kind } = field.type;
  const bits = kind === 'uint32' ? 32 : 64;
  const inRange = kind === 'int' ? BigInt.asIntN(bits, value) === value : BigInt.asUintN(bits, value) === value;
  if (!inRange) throw mismatch(type, field, `${kind === 'int' ? 'a signed' : 'an unsigned'} ${bits}-bit integer`, json);
  return field.type.exact?.from(value) ?? Number(value);
}

function enumFromJson<T>(type: MessageType<T>, field: Field, json: Json): number {
  const { names = [] } = field.type;
  const value = typeof json === 'string' ? names.indexOf(json) : json;
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0 || value > 0x7fffffff) {
    throw mismatch(type, field, `one of ${names.join(', ')}`, json);
  }
  return value;
}

/** The most characters of an invalid value that an error message quotes. */
const QUOTED_LENGTH_MAX = 200;

function quoted(json: Json): string {
  const text = JSON.stringify(json);
  return text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text;
}

function mismatch<T>(type: MessageType<T>, field: Field, expected: string, json: Json): ProtobufError {
  // Never quote a password: clients write errors to their logs.
  const got = /password$/i.test(field.protoName) && field.type.kind === 'string' ? 'something else' : quoted(json);
  return new ProtobufError(`${type.name}.${field.protoName}: expected ${expected}, got ${got}`);
}

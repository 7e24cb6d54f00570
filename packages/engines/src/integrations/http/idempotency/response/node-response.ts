/** Functions on the response object of Node.js, to which Express and Fastify write. */
import type { ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { isBytes } from '@quorate/patterns/base';
import { groupHeaders, type HttpResponse, headerListOf } from './http-response.ts';

export type Method = (...parameters: unknown[]) => unknown;

/** The methods of a response that the middleware replaces. */
export type Writable = Record<'destroy' | 'end' | 'flushHeaders' | 'write' | 'writeHead', Method>;

export const isFunction = (value: unknown): value is Method => typeof value === 'function';

export function send(target: ServerResponse, response: HttpResponse): void {
  const { status, body } = response;
  for (const [name, value] of groupHeaders(response)) target.setHeader(name, value);
  if (body.length > 0 && status !== 204) target.setHeader('content-length', body.length);
  // If `end` writes the head, Node.js garbles file names that are not ASCII.
  target.writeHead(status);
  // With `rejectNonStandardBodyWrites`, a 204 must not have even an empty body.
  target.end(body.length > 0 ? body : undefined);
}

/** `stream` is that of HTTP/2. Over HTTP/1, an application may use that property for something else. */
export const isDisconnected = (response: ServerResponse & { readonly stream?: Readable }): boolean =>
  response.destroyed || response.stream?.destroyed === true;

/** Returns the chunk, if any, in the arguments of `write` or `end`. It is copied, because its buffer may be reused. */
export function chunksIn([chunk, encoding]: readonly unknown[]): Uint8Array[] {
  if (typeof chunk === 'string')
    return [Buffer.from(chunk, typeof encoding === 'string' ? (encoding as BufferEncoding) : 'utf8')];
  return isBytes(chunk) ? [new Uint8Array(chunk)] : [];
}

/** Whether `end` accepts this first argument, which may also be absent or a callback. */
export const isValidEnd = (chunk: unknown): boolean =>
  !chunk || typeof chunk === 'string' || typeof chunk === 'function' || ArrayBuffer.isView(chunk);

/** Merges the response's headers with those passed to `writeHead`: an object, a list of pairs, or a flat list. */
export function headersAtWriteHead(response: ServerResponse, parameters: readonly unknown[]): [string, string][] {
  const given = parameters.find((each) => typeof each === 'object' && each !== null) ?? {};
  let added = Object.entries(given) as [string, unknown][];
  if (Array.isArray(given))
    added = Array.isArray(given[0]) ? given : given.flatMap((name, i) => (i % 2 === 0 ? [[name, given[i + 1]]] : []));
  const names = new Set(added.map(([name]) => name.toLowerCase()));
  const before = headerListOf(response.getHeaders()).filter(([name]) => !names.has(name.toLowerCase()));
  return [...before, ...added.flatMap(([name, value]) => headerListOf({ [name]: value }))];
}

/** Calls the callback of a delayed `end`. Node.js would never call it if the connection broke during the delay. */
export function callBackAfter(
  response: ServerResponse,
  ended: Promise<void>,
  parameters: readonly unknown[],
): ServerResponse {
  const callback = parameters.find(isFunction);
  if (callback === undefined) return response;
  const finished = new Promise((resolve) => response.once('finish', resolve).once('close', resolve));
  void ended.then(() => isDisconnected(response) || finished).then(() => queueMicrotask(() => callback.call(response)));
  return response;
}

export function refuseWriteAfterEnd(callback: unknown): false {
  const error = Object.assign(new Error('write after end'), { code: 'ERR_STREAM_WRITE_AFTER_END' });
  if (isFunction(callback)) queueMicrotask(() => callback(error));
  return false;
}

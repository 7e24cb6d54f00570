/**
 * Reads the JSON objects of request bodies as Consul does: names ignore case and underscores, and null means absent.
 */

import { parseDuration } from '@quorate/env';
import { ApiError } from '../exchange.ts';

const normalName = (name: string): string => name.toLowerCase().replaceAll('_', '');
const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const isString = (value: unknown): value is string => typeof value === 'string';
const NESTING_MAX = 16;

export const badRequest = (message: string): ApiError => new ApiError(400, message);

/** Whether a value is the zero value of its Go type, which clients send for fields that they do not use. */
function isZero(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).every(isZero) : !value;
}

function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((child) => isDeeperThan(child, levels - 1));
}

/** Parses a request body. Throws `ApiError`. */
export function parseBody(body: Uint8Array): unknown {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(body));
  } catch {
    throw badRequest('Request decode failed: the body is not valid JSON');
  }
  if (isDeeperThan(value, NESTING_MAX)) throw badRequest('Request decode failed: the body is nested too deeply');
  return value;
}

export class Fields<Name extends string> {
  readonly #values = new Map<string, unknown>();

  /** Throws `ApiError` for a field that is not `known`. `unsupported` fields may be present if they are empty. */
  constructor(object: unknown, known: readonly Name[], unsupported: readonly string[] = []) {
    if (!isObject(object)) throw badRequest('Request decode failed: expected a JSON object');
    for (const [name, value] of Object.entries(object)) {
      const matches = (each: string): boolean => normalName(each) === normalName(name);
      const field = known.find(matches);
      if (field !== undefined) this.#values.set(field, value ?? undefined);
      else if (!unsupported.some(matches)) throw badRequest(`Request decode failed: json: unknown field "${name}"`);
      else if (!isZero(value)) throw badRequest(`${name} is not supported by Quorate`);
    }
  }

  get isEmpty(): boolean {
    return [...this.#values.values()].every(isZero);
  }

  raw(name: Name): unknown {
    return this.#values.get(name);
  }

  text(name: Name): string {
    return this.#typed(name, 'a string', isString) ?? '';
  }

  flag(name: Name): boolean {
    return this.#typed(name, 'a boolean', (value) => typeof value === 'boolean') ?? false;
  }

  integer(name: Name): number {
    return this.#typed(name, 'an integer', (value): value is number => Number.isSafeInteger(value)) ?? 0;
  }

  list(name: Name): readonly unknown[] {
    return this.#typed(name, 'an array', Array.isArray) ?? [];
  }

  object(name: Name): Readonly<Record<string, unknown>> {
    return (this.#typed(name, 'an object', isObject) ?? {}) as Record<string, unknown>;
  }

  /** Returns a duration in milliseconds, or 0 if it is absent. A number counts nanoseconds. */
  durationMs(name: Name): number {
    const value = this.#values.get(name) || 0;
    const ms = typeof value === 'number' ? value / 1e6 : isString(value) ? parseDuration(value) : undefined;
    if (ms === undefined || ms < 0) throw badRequest(`Request decode failed: ${name} must be a duration such as "10s"`);
    return ms;
  }

  #typed<T>(name: Name, expected: string, isValid: (value: unknown) => value is T): T | undefined {
    const value = this.#values.get(name);
    if (value === undefined || isValid(value)) return value;
    throw badRequest(`Request decode failed: ${name} must be ${expected}`);
  }
}

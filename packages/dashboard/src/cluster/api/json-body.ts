import type { IncomingMessage } from 'node:http';

/** Large enough for two keys of the maximum length. */
const BODY_MAX_BYTES = 5_000_000;
/** Code that walks a deeper value, such as `JSON.stringify`, could overflow the stack. */
const NESTING_MAX = 100;

/**
 * Reads a request's body as a JSON object.
 *
 * @throws TypeError if the body is too long, is nested too deeply or is not a JSON object.
 */
export async function bodyOf(request: IncomingMessage): Promise<Readonly<Record<string, unknown>>> {
  let text = '';
  request.setEncoding('utf8');
  for await (const chunk of request) {
    text += chunk as string;
    if (text.length > BODY_MAX_BYTES) throw new TypeError(`request body: expected at most ${BODY_MAX_BYTES} bytes`);
  }
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    body = undefined;
  }
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw new TypeError('request body: expected a JSON object');
  if (isDeeperThan(body, NESTING_MAX)) throw new TypeError(`request body: nested more than ${NESTING_MAX} levels deep`);
  return body as Record<string, unknown>;
}

function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((child) => isDeeperThan(child, levels - 1));
}

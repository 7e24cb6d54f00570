import { type LaidOut, readScenario } from '@quorate/scenarios/core';
import { LenientJsonError, parseLenientJson } from 'quorate/internal/config/lenient-json';

/**
 * Parses a scenario file, which is JSON with optional comments and trailing commas. Throws `SyntaxError` if it is
 * malformed, or a `RangeError` that names an invalid field.
 */
export function parseScenario(text: string): LaidOut {
  return readScenario(parsed(text));
}

function parsed(text: string): unknown {
  try {
    return parseLenientJson(text).value;
  } catch (cause) {
    if (!(cause instanceof LenientJsonError)) throw cause;
    throw new SyntaxError(`${cause.place}: ${cause.message}`, { cause });
  }
}

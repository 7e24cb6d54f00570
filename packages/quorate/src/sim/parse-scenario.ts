import { type LaidOut, readScenario } from '@quorate/scenarios/core';
import { parseTypedJson, TypedJsonError } from '../config/typed-json.ts';

/** JSON as people type it. Throws `SyntaxError` when it is none, and `RangeError` that names what is wrong where. */
export function parseScenario(text: string): LaidOut {
  return readScenario(parsed(text));
}

function parsed(text: string): unknown {
  try {
    return parseTypedJson(text).value;
  } catch (cause) {
    if (!(cause instanceof TypedJsonError)) throw cause;
    throw new SyntaxError(`${cause.place}: ${cause.message}`, { cause });
  }
}

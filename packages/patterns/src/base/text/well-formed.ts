import { InvariantError } from '../errors/assert.ts';
import { textKey } from './text-key.ts';

/**
 * Throws if `text` contains a lone surrogate. UTF-8 cannot represent one, so the text would change when stored, and two
 * distinct strings could become equal. `what` names the argument in the error message.
 */
export function expectWellFormed(text: string, what: string): void {
  // Every supported runtime has this method, but the TypeScript `lib` in use does not declare it.
  const { isWellFormed } = text as string & { isWellFormed(): boolean };
  if (!isWellFormed.call(text))
    throw new InvariantError(`${what} must be well-formed text, without half of a surrogate pair`);
}

/** Normalises a key or name with `textKey`, and throws unless the result survives a round trip through UTF-8. */
export function wellFormedKey(key: string, what: string): string {
  const text = textKey(key, what);
  expectWellFormed(text, what);
  return text;
}

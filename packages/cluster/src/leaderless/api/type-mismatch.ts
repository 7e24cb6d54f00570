/**
 * The refusal for a store that is used with two types, for example by two releases of an application.
 *
 * The text up to the second type is part of the wire format: a refusal carries no code, so processes of all releases
 * recognise it by this text. Do not reword it.
 */
import type { KindName } from '../records/kinds.ts';

/** The type's name in the public API. */
const typeOf = (kind: KindName): string => (kind === 'cells' ? 'expiring' : kind);

/** The fixed part of the text. It contains no characters that are special in a regular expression. */
const prefix = (store: string, held: string): string => `store "${store}" holds values of type ${held}, not `;

const PATTERN = new RegExp(`^${prefix('.*', '\\w+')}`, 's');

export function typeMismatchText(store: string, held: KindName, asked: KindName): string {
  return `${prefix(store, typeOf(held))}${typeOf(asked)}: give the new one another name`;
}

/** Whether a refusal from another process is the text of {@link typeMismatchText}. */
export const isTypeMismatch = (why: string): boolean => PATTERN.test(why);

/** What the signatures of the store's public methods share. */
import {
  FILTER,
  guardClass,
  type KnownNames,
  REST,
  refusingWith,
  type Signatures,
  type SignatureTable,
} from '@quorate/patterns/base';
import { invalid } from './errors.ts';

/** The options of a call that Deno KV has too. `denoOptions` checks them. */
export const DENO: typeof REST = REST;
export const RANGE: KnownNames = { prefix: FILTER, start: FILTER, end: FILTER };

const refuse = refusingWith((method, objection) => invalid(`${method}(): ${objection}`));

/** Makes the methods of a class check their arguments. Call it in a static block. */
export function checkCalls<T extends object>(
  owner: { readonly prototype: T },
  signatures: NoInfer<Record<keyof Signatures<T>, SignatureTable[string]>>,
): void {
  guardClass(owner, signatures, refuse);
}

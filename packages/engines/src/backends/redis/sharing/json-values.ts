/** Converts the values of stores, presence and channels to the text that Redis gets, and back. */
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import type { Values } from '../../../runtime/values/values.ts';

/** @param what The name of the value in error messages. */
export const textOf = (values: Values, value: unknown, what: string): string =>
  values.seal(JSON.stringify(frozenJson(value, what)));

/** Throws `refused` with the reason `undecodable` if the codec is missing or fails. */
export const jsonIn = (values: Values, text: string): Json => JSON.parse(values.unseal(text));

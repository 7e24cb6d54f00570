/** Every decoder whose input may come from somebody else: over a network, in a file, in a link. A new one is a line in the list of its area. */
import { DATA } from './data-decoders.js';
import { ETCD } from './etcd-decoders.js';
import { NATIVE } from './native-decoders.js';
import { TEXTS } from './text-decoders.js';

/**
 * @typedef {object} Decoder
 * @property {readonly string[]} errors the names of the errors by which it may refuse
 * @property {readonly (Uint8Array | string)[]} samples valid input
 * @property {(input: Buffer) => any} decode
 * @property {((value: any) => Uint8Array | string)=} encode where a value has an encoding
 */

/** @type {Readonly<Record<string, Decoder>>} */
export const DECODERS = { ...NATIVE, ...DATA, ...ETCD, ...TEXTS };

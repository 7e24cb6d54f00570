/** All decoders of untrusted input from a network, a file or a URL. Add a new decoder to the list for its area. */
import { DATA } from './data-decoders.js';
import { DISCOVERY } from './discovery-decoders.js';
import { ETCD } from './etcd-decoders.js';
import { KV } from './kv-decoders.js';
import { NATIVE } from './native-decoders.js';
import { TEXTS } from './text-decoders.js';

/**
 * @typedef {object} Decoder
 * @property {readonly string[]} errors The names of the errors that it may throw for invalid input.
 * @property {readonly (Uint8Array | string)[]} samples Valid inputs, which the fuzzer mutates.
 * @property {(input: Buffer) => any} decode
 * @property {((value: any) => Uint8Array | string)=} encode If set, decoded values must survive a round trip.
 */

/** @type {Readonly<Record<string, Decoder>>} */
export const DECODERS = { ...NATIVE, ...DATA, ...DISCOVERY, ...ETCD, ...KV, ...TEXTS };

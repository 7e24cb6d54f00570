import { isBytes } from '@quorate/patterns/base';

/**
 * A `Uint8Array` over a non-shared buffer, as `WebSocket.send`, `fetch` and `writeFile` accept it. Equivalent to
 * `Uint8Array<ArrayBuffer>`, but also valid before TypeScript 5.7.
 */
export type Bytes = ReturnType<Uint8Array['slice']>;

/** Validates an option that holds the output of `save()`. */
export function bytes(value: unknown): string | undefined {
  return isBytes(value) ? undefined : 'bytes (a Uint8Array)';
}

/** Converts a received message to a `Uint8Array`. Browser sockets deliver an `ArrayBuffer`, and Node.js a `Buffer`. */
export function bytesReceived(functionName: string, received: Uint8Array | ArrayBuffer): Uint8Array {
  if (isBytes(received)) return received as Uint8Array;
  // Compare the tag, because `instanceof` fails for a buffer from another realm.
  if (Object.prototype.toString.call(received) === '[object ArrayBuffer]')
    return new Uint8Array(received as ArrayBuffer);
  throw new TypeError(
    `${functionName}: merge() needs a Uint8Array or an ArrayBuffer, not ${typeof received}; on a WebSocket, set binaryType to 'arraybuffer'`,
  );
}

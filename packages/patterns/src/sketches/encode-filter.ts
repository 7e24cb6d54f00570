/**
 * Encodes a filter as its version, hash count, size (a varint, as read by `ByteReader.uint`) and content. It avoids
 * `ByteWriter`, which would make up a quarter of a browser bundle that uses only a Bloom filter.
 */
export function encodeFilter(version: number, hashes: number, size: number, content: Uint8Array): Uint8Array {
  const head = [version, hashes];
  let rest = size;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) head.push((rest % 0x80) | 0x80);
  head.push(rest);
  const bytes = new Uint8Array(head.length + content.length);
  bytes.set(head);
  bytes.set(content, head.length);
  return bytes;
}

/**
 * The stored format of a stream. All keys have the stream's hash tag, and each has a bounded size, because
 * Redis cannot move a key of more than 512 MB between nodes.
 *
 * - `tail`: a hash of `head`, `time`, `versioned`, `offsets` as JSON behind the tag of `format-tag.ts`, and
 *   `append`, the id of the last append.
 * - `records`: a hash. `<slot> <set>` maps to `<version> <value>`.
 * - `events:<n>`: a hash of 256 positions. Each maps to `<partition> <offset> <time> <version> <append> <unique> <id>
 *   <key>`, the headers and the body, separated by NUL, which keys and JSON text never contain. `<append>` is the id of
 *   the append that it is the first of, or `-`. The body of a large event is in the field `b<position>`.
 * - `part:<partition>:<n>`: a string with the positions of 1,024 offsets, each padded with spaces to 16 bytes.
 * - `key:<key>`: a list of the key's latest positions. A full one is renamed to `key<last position>:<key>`, and that
 *   position is added to the sorted set `keys:<key>`.
 * - `version:<key>`, `id:<id>`: the version of a key, and the fingerprint of a unique event, or 1 if it has none.
 * - `producer:<producer>`: the number of its last append. It is written when another producer replaces `append`.
 *
 * Format 1 had the keys `events`, `order` and `appends` instead of all but the first two.
 */

/**
 * A brace in the name shortens the hash tag, but does so for all keys alike. The scripts derive the other keys from the
 * first. Those of format 1 do not exist, so a cluster never starts a script while it is moving the stream's keys.
 */
export const streamKeys = (prefix: string, stream: string): string[] =>
  ['tail', 'events', 'order', 'appends', 'records'].map((suffix) => `{${prefix}/stream/${stream}}:${suffix}`);

/** A longer body is stored and sent by itself, because Lua copies and hashes every string that it builds. */
export const SMALL_BODY_LENGTH = 4096;

/** What a script returns instead of working on events of format 1. */
export const OUTDATED = 'outdated';

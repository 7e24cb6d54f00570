/** The keys of rows. An actor's key is `<type>/<id>`, and the key of each of its side rows is `<actor>#<name>`. */
import { checkName, fingerprintOf, invalid } from '@quorate/engines/internal';

const ID_BYTES_MAX = 256;

/** The names of groups and actor types. */
export const NAME: RegExp = /^[\w-]{1,64}$/;

export const ACTOR_KEY: RegExp = /^[\w-]{1,64}\/[ -"$-~]{1,768}$/;

/** Everything except printable ASCII, and also `#` and `%`. */
const ESCAPED = /[^ -"$&-~]+/g;

export function actorKey(type: string, id: string): string {
  checkName(id, `the id of ${type}`);
  if (id === '' || (3 * id.length > ID_BYTES_MAX && new TextEncoder().encode(id).length > ID_BYTES_MAX))
    throw invalid(`the id of ${type} must have 1 to ${ID_BYTES_MAX} bytes of UTF-8`);
  return `${type}/${id.replace(ESCAPED, encodeURIComponent)}`;
}

export const typeOf = (actor: string): string => actor.slice(0, actor.indexOf('/'));

export const idOf = (actor: string): string => decodeURIComponent(actor.slice(actor.indexOf('/') + 1));

export const sideKey = (actor: string, name: string): string => `${actor}#${name}`;

/** Returns the key of the actor that a row belongs to. */
export const actorOfRow = (row: string): string => row.split('#', 1)[0]!;

/** 128 bits of a SHA-256 digest. */
export const digestOf = (...parts: string[]): string => fingerprintOf([JSON.stringify(parts)]).slice(0, 32);

export const messageId = (sender: string, position: string): string => digestOf(sender, position);

/** The row in which an actor notes the last message of a sender. */
export const senderKey = (actor: string, sender: string): string => sideKey(actor, `s${digestOf(sender)}`);

/** The row of a message that its receiver has deferred. With an empty id, the prefix of all such rows. */
export const deferredKey = (actor: string, id: string): string => sideKey(actor, `m${id}`);

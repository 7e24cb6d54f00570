/**
 * The payload of a notification is a name, or a detail and a name. PostgreSQL rejects a NUL, and a name may contain any
 * other character, so the detail goes first, between two markers.
 */

const MARKER = '\u0002';

/** @param detail Must not contain the marker. */
export const notificationOf = (name: string, detail: string | undefined): string =>
  detail === undefined ? name : MARKER + detail + MARKER + name;

/** Returns the message that a `ReleaseSubscription` expects. */
export function messageIn(payload: string): string {
  const end = payload.startsWith(MARKER) ? payload.indexOf(MARKER, 1) : -1;
  return end < 0 ? payload : `${payload.slice(end + 1)}\0${payload.slice(1, end)}`;
}

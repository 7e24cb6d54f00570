/** A session belongs to the user that opened it, so that other users cannot read its responses or use its numbers. */
import { SESSION_OWNERS_SINCE } from '../../../commands/sessions.ts';
import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { Caller } from '../../../protocol/users.ts';
import type { CoreState } from '../state.ts';

/** In an old log, sessions have no owners until the version that added them. */
function hasOwners({ users, commonVersion }: CoreState): boolean {
  return users.enabled && commonVersion >= SESSION_OWNERS_SINCE;
}

export function assignSession(state: CoreState, session: number, { name }: Caller): void {
  if (hasOwners(state) && name !== '') state.sessions.assign(session, name);
}

/**
 * Checks the caller against the session's owner, before any stored response is looked up. A session from before
 * authentication was enabled goes to its first user.
 *
 * Other users get `session-expired`. A client whose session id was reissued after a restore then simply opens a new
 * session.
 */
export function checkSessionOwner(
  state: CoreState,
  session: number,
  caller: Caller | undefined,
): CoreError | undefined {
  if (!hasOwners(state)) return undefined;
  const owner = state.sessions.ownerOf(session);
  if (owner === undefined) {
    if (caller !== undefined && !state.users.isStale(caller)) assignSession(state, session, caller);
    return undefined;
  }
  return owner === caller?.name ? undefined : coreError('session-expired', { outcome: 'unknown' });
}

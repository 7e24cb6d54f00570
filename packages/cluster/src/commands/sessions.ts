/** Commands that open and close sessions, which deduplicate retried writes. */
import { Kind } from '../protocol/codec/kinds.ts';
import type { CommandDefinition, ResponseDefinition } from './command.ts';

/** The protocol version from which a session belongs to the user that opened it. */
export const SESSION_OWNERS_SINCE = 4;

/** Opens a session. The response carries its id. */
export interface SessionOpenCommand {
  readonly kind: 'session-open';
}
export interface SessionCloseCommand {
  readonly kind: 'session-close';
  readonly session: number;
}
export interface SessionResponse {
  readonly kind: 'session';
  readonly revision: number;
  /** The session's id, or 0 in the response to a close. */
  readonly session: number;
}

const answer: ResponseDefinition<SessionResponse> = {
  kind: 'session',
  code: Kind.session,
  isSmall: true,
  write: (writer, { session }) => writer.uint(session),
  read: (reader, revision) => ({ kind: 'session', revision, session: reader.uint() }),
};

export const sessionOpen: CommandDefinition<SessionOpenCommand, SessionResponse> = {
  kind: 'session-open',
  code: Kind.sessionOpen,
  fromClients: false,
  whenCorrupt: 'applied',
  answer,
  write() {},
  read: () => ({ kind: 'session-open' }),
  apply({ sessions, ordinal, space }) {
    sessions.open(ordinal);
    return { kind: 'session', revision: space.revision, session: ordinal };
  },
};

export const sessionClose: CommandDefinition<SessionCloseCommand, SessionResponse> = {
  kind: 'session-close',
  code: Kind.sessionClose,
  fromClients: false,
  whenCorrupt: 'applied',
  answer,
  write: (writer, command) => writer.uint(command.session),
  read: (reader) => ({ kind: 'session-close', session: reader.uint() }),
  apply({ sessions, space }, command) {
    sessions.close(command.session);
    return { kind: 'session', revision: space.revision, session: 0 };
  },
};

import { Kind } from '../protocol/codec/kinds.ts';
import { coreError } from '../protocol/messages.ts';
import type { CommandDefinition } from './command.ts';

/** The protocol version from which each change's position within its revision is stored. See `KeySpace.placesFrom`. */
export const PLACES_SINCE = 6;

/**
 * Records that all members support `version`, which enables the commands it introduced. `members` lists the members
 * that were checked; the command fails if another was added meanwhile.
 */
export interface CommonVersionCommand {
  readonly kind: 'common-version';
  readonly version: number;
  readonly members: readonly number[];
}
export interface CommonVersionResponse {
  readonly kind: 'common-version';
  readonly revision: number;
  readonly version: number;
}

export const commonVersion: CommandDefinition<CommonVersionCommand, CommonVersionResponse> = {
  kind: 'common-version',
  code: Kind.commonVersion,
  fromClients: false,
  whenCorrupt: 'applied',
  answer: {
    kind: 'common-version',
    code: Kind.commonVersion,
    isSmall: true,
    write: (writer, answer) => writer.uint(answer.version),
    read: (reader, revision) => ({ kind: 'common-version', revision, version: reader.uint() }),
  },
  write(writer, { version, members }) {
    writer.uint(version);
    writer.uint(members.length);
    for (const member of members) writer.uint(member);
  },
  read(reader) {
    const version = reader.uint();
    const members: number[] = [];
    for (let left = reader.count(); left > 0; left--) members.push(reader.uint());
    return { kind: 'common-version', version, members };
  },
  /** The common version never decreases. */
  apply(state, { version, members }) {
    for (const id of state.members.keys()) {
      if (!members.includes(id)) return coreError('configuration-in-progress', { detail: `member ${id} was added` });
    }
    if (version >= PLACES_SINCE && state.commonVersion < PLACES_SINCE) state.space.keepPlaces();
    state.commonVersion = Math.max(state.commonVersion, version);
    return { kind: 'common-version', revision: state.space.revision, version: state.commonVersion };
  },
};

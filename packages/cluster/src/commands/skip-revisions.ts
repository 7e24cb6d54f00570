import { Kind } from '../protocol/codec/kinds.ts';
import type { CommandDefinition } from './command.ts';

const SKIP_REVISIONS_SINCE = 9;

/**
 * The first command of a restored or recovered cluster. It raises the revision to `floor`, above all that the old
 * cluster has issued, because revisions serve as fencing tokens. Any later one does nothing.
 */
export interface SkipRevisionsCommand {
  readonly kind: 'skip-revisions';
  readonly floor: number;
}
export interface SkipRevisionsResponse {
  readonly kind: 'skip-revisions';
  readonly revision: number;
}

export const skipRevisions: CommandDefinition<SkipRevisionsCommand, SkipRevisionsResponse> = {
  kind: 'skip-revisions',
  code: Kind.skipRevisions,
  since: SKIP_REVISIONS_SINCE,
  fromClients: false,
  whenCorrupt: 'applied',
  answer: {
    kind: 'skip-revisions',
    code: Kind.skipRevisions,
    isSmall: true,
    write() {},
    read: (_reader, revision) => ({ kind: 'skip-revisions', revision }),
  },
  write: (writer, { floor }) => writer.uint(floor),
  read: (reader) => ({ kind: 'skip-revisions', floor: reader.uint() }),
  apply({ space }, { floor }) {
    space.closeGap(floor);
    return { kind: 'skip-revisions', revision: space.revision };
  },
};

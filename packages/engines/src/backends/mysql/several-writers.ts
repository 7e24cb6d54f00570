import type { Query } from './client.ts';

const ASK = `show variables where variable_name in ('wsrep_on', 'group_replication_single_primary_mode')`;
const SEVERAL = ['wsrep_on,ON', 'group_replication_single_primary_mode,OFF'];

/** Members of such a cluster know nothing of each other's row locks. No refusal: most are used through one member, which cannot be seen from here. */
export async function warnOfSeveralWriters(query: Query): Promise<void> {
  // A proxy may not know the question.
  const { rows } = await query(ASK).catch(() => ({ rows: [] }));
  if (!rows.some((row) => SEVERAL.includes(Object.values(row).join()))) return;
  const warning =
    'MySQL: every member of this cluster accepts writes: connect all instances to the same member, or guard() will not fence and the work of once() may start twice';
  process.emitWarning(warning, { code: 'QUORATE_SEVERAL_WRITERS' });
}

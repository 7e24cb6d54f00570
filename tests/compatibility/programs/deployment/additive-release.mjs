/** With `--import`, turns the sources into a later release, whose migration adds a column, an index and a table. */
import { registerHooks } from 'node:module';

const appending = (steps) => `
export function migrationsFor(tables) {
  const released = releasedMigrations(tables);
  return [...released, { version: released.length + 1, isAdditive: true, steps: [${steps}] }];
}`;
const renamed = (source) => source.replace('export const migrationsFor', 'const releasedMigrations');

const CHANGES = {
  'postgres/migrations/list.ts': (source) =>
    renamed(source) +
    appending(`columns(tables.queueJob, ['later int']), index('quorate_later', tables.queueJob, '(later)'),
      table(tables.log.replace('_log', '_later_table'), 'id int primary key')`),
  'postgres/streams/functions.ts': (source) => source.replace('#variable_conflict use_column', '$& -- later'),
  'mysql/migrations/list.ts': (source) =>
    renamed(source) +
    appending(`alteration(tables.queueJob, 'later int', []), index(tables.queueJob, 'by_later', 'later'),
      table(tables.log.replace('_log', '_later_table'), 'id int primary key')`),
  'sqlite/schema.ts': (source) =>
    source.replace(
      '\nconst VERSIONS',
      `\nMIGRATIONS.push({ version: MIGRATIONS.length + 1, isAdditive: true, steps: [table('later_table', 'id integer')] });$&`,
    ),
};

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    const change = CHANGES[url.split('/backends/')[1]];
    return change === undefined ? loaded : { ...loaded, source: change(String(loaded.source)) };
  },
});

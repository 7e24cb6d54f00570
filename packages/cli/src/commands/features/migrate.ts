/** `quorate migrate`, which creates or upgrades Quorate's tables in a SQL database. */
import { Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { writeOutput } from '../support/output.ts';
import { print, withExamples } from '../support/with-client.ts';
import { exitSoon, forDisplay, withSchemaOptions } from './engine-flags.ts';
import { engineUrlOf } from './engine-or-cluster.ts';
import { openForMigration } from './engine-url.ts';

interface MigrateFlags {
  readonly engine?: string;
  readonly prefix?: string;
  readonly print: boolean;
}

const HAS_SCHEMA = /^(?:postgres|postgresql|mysql|mariadb|sqlite):$/;

async function migrate(flags: MigrateFlags, command: Command): Promise<void> {
  if (flags.engine === undefined)
    throw new SettingsError('pass --engine, or set QUORATE_ENGINE to the URL of the database');
  const url = engineUrlOf(command);
  if (!HAS_SCHEMA.test(url.protocol))
    throw new SettingsError(`this backend has no schema: quorate migrate applies to PostgreSQL, MySQL and SQLite`);
  try {
    await using shared = await openForMigration(url, flags.prefix);
    if (flags.print) return void writeOutput(shared.migration);
    await shared.prepare();
    print('the schema is up to date');
  } catch (error) {
    throw forDisplay(error, url);
  } finally {
    exitSoon();
  }
}

export function migrateCommand(): Command {
  const command = new Command('migrate')
    .description("create, upgrade or repair Quorate's tables in a SQL database, as prepare() does")
    .addOption(
      new Option('--engine <url>', 'URL of the database; the scheme is postgres, mysql or sqlite').env(
        'QUORATE_ENGINE',
      ),
    );
  withSchemaOptions(command).option('--print', 'print the SQL instead of running it, without connecting', false);
  return withExamples(command, [
    'quorate migrate --engine postgres://owner@db.example/shop',
    'quorate migrate --engine postgres://db.example/shop --schema quorate --print > quorate.sql',
  ]).action(migrate);
}

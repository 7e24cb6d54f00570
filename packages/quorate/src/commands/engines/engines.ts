/** `locks`, `jobs`, `outbox` and `sagas`: read-only commands that list what applications store through an engine. */
import { isDeepStrictEqual } from 'node:util';
import type { Coordinator, JobStatus, ListOptions } from '@quorate/engines';
import { Command, Option } from 'commander';
import { warnOfCommandLine } from '../../client/login.ts';
import { SettingsError } from '../../config/settings-error.ts';
import type { ClientTlsFlags } from '../../config/tls-settings.ts';
import { columns } from '../support/columns.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { print, timeoutOption, withExamples } from '../support/with-client.ts';
import { namingFlags } from './engine-tls.ts';
import { openEngine, parseEngineUrl, withoutSecrets } from './engine-url.ts';

interface EngineFlags extends ClientTlsFlags {
  readonly engine?: string;
  readonly prefix?: string;
  readonly json: boolean;
  readonly timeout: number;
}

type Cell = string | number | Date | undefined;

interface Listed {
  /** The table to print, starting with its header. */
  readonly rows: readonly (readonly Cell[])[];
  /** The records to print with `--json`. */
  readonly objects: readonly object[];
}

function listed<T extends object>(
  head: readonly string[],
  objects: readonly T[],
  rowOf: (one: T) => readonly Cell[],
): Listed {
  return { rows: [head, ...objects.map(rowOf)], objects };
}

interface Listing {
  readonly name: string;
  readonly description: string;
  readonly argument: readonly [name: string, description: string];
  readonly examples: readonly string[];
  ask(shared: Coordinator<never>, argument: string | undefined, time: ListOptions): Promise<Listed>;
}

/** Formats a table cell. Times are shown to the second. */
function shown(cell: Cell): string {
  if (cell instanceof Date) return cell.toISOString().replace(/\.\d+Z$/, 'Z');
  return cell === undefined ? '-' : String(cell);
}

const jsonOf = (value: unknown): string =>
  JSON.stringify(value, (_key, each) => (typeof each === 'bigint' ? String(each) : each));

async function within<T>(seconds: number, work: () => Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const error = new Error(
      `no answer within ${seconds} s: check the address and whether a table is locked; a long list needs a longer --timeout`,
    );
    timer = setTimeout(() => reject(error), seconds * 1000);
  });
  try {
    return await Promise.race([work(), late]);
  } finally {
    clearTimeout(timer);
  }
}

const CLOSING_MS = 1000;

async function show(listing: Listing, argument: string | undefined, flags: EngineFlags): Promise<void> {
  // Validated here rather than by commander, whose errors would quote the URL with its password.
  if (flags.engine === undefined)
    throw new SettingsError(
      'no engine given: pass --engine or set QUORATE_ENGINE to a URL such as postgres://user@host/database',
    );
  const url = parseEngineUrl(flags.engine);
  if (url.password !== '') warnOfCommandLine(flags.engine, 'QUORATE_ENGINE');
  try {
    const timeoutMs = flags.timeout * 1000;
    const engine = await openEngine({ url, prefix: flags.prefix, timeoutMs, tlsFlags: flags });
    try {
      // Give the engine slightly longer, so that the timeout reported is the one that mentions --timeout.
      const time = { timeoutMs: timeoutMs + 100 };
      const { rows, objects } = await within(flags.timeout, () => listing.ask(engine.shared, argument, time));
      if (flags.json) for (const one of objects) print(jsonOf(one));
      else process.stdout.write(columns(rows.map((row) => row.map(shown))));
    } finally {
      void Promise.allSettled([engine.close()]);
      // A client may wait forever to disconnect from an unresponsive server. Force the exit once all output is flushed.
      setInterval(() => process.stdout.writableLength === 0 && process.exit(), CLOSING_MS).unref();
    }
  } catch (error) {
    if (error instanceof Error) error.message = withoutSecrets(error.message, url);
    if (error instanceof Error && error.name === 'EngineError') error.message = namingFlags(error.message);
    throw error;
  }
}

const locks: Listing = {
  name: 'locks',
  description: 'list the locks held in a database, with their fencing tokens, and waiters if the backend reports them',
  argument: ['prefix', 'list only locks whose names have this prefix'],
  examples: [
    'quorate locks --engine postgres://app@db.example/shop',
    'quorate locks job/ --engine redis://cache.example',
  ],
  ask: async (shared, prefix, time) =>
    listed(['NAME', 'TOKEN', 'SINCE', 'SECONDS LEFT', 'WAITING'], await shared.locks(prefix, time), (lock) => {
      const seconds = lock.leftMs === undefined ? undefined : Math.ceil(lock.leftMs / 1000);
      return [lock.name, String(lock.token), lock.since, seconds, lock.waiting];
    }),
};

/**
 * Returns the names of jobs with an abandoned run: one that is recorded as running both before and after a moment at
 * which no process held the job's lease.
 */
async function abandonedOf(
  shared: Coordinator<never>,
  before: readonly JobStatus[],
  time: ListOptions,
): Promise<string[]> {
  const isRunning = ({ runs: [last] }: JobStatus): boolean => last?.outcome === 'running';
  if (!before.some(isRunning)) return [];
  const held = new Set((await shared.locks('job/', time)).map(({ name }) => name));
  const after = await shared.jobs(time);
  const isAsBefore = (job: JobStatus): boolean => after.some((each) => isDeepStrictEqual(each, job));
  return before
    .filter((job) => isRunning(job) && !held.has(`job/${job.name}`) && isAsBefore(job))
    .map(({ name }) => name);
}

const jobs: Listing = {
  name: 'jobs',
  description: 'show the last run of each cron job, or the run history of one job',
  argument: ['name', 'show the history of this job, newest run first'],
  examples: ['quorate jobs --engine postgres://app@db.example/shop', 'quorate jobs nightly-report --json'],
  async ask(shared, only, time) {
    const all = await shared.jobs(time);
    const asked = all.filter(({ name }) => only === undefined || name === only);
    if (only !== undefined && asked.length === 0)
      throw new Error(`there is no job ${only}; omit the name to list all jobs`);
    const abandoned = await abandonedOf(shared, asked, time);
    const runs = asked.flatMap(({ name, isPaused, runs: [last, ...before] }) => [
      { name, ...last, ...(isPaused && { isPaused }), ...(abandoned.includes(name) && { isAbandoned: true }) },
      ...(only === undefined ? [] : before.map((run) => ({ name, ...run }))),
    ]);
    const head = ['NAME', 'SCHEDULED', 'OUTCOME', 'ATTEMPTS', 'STARTED', 'ENDED', 'ERROR'];
    return listed(head, runs, (run) => {
      const { name, scheduledAt, outcome, attempts, startedAt, endedAt, error } = run;
      const said = 'isAbandoned' in run ? 'abandoned' : outcome;
      const state = 'isPaused' in run ? [said, 'paused'].filter(Boolean).join(', ') : said;
      return [name, scheduledAt, state, attempts, startedAt, endedAt, error];
    });
  },
};

const outbox: Listing = {
  name: 'outbox',
  description: 'show the pending and dead-lettered messages of each outbox',
  argument: ['name', 'list the dead letters of this outbox, with their errors'],
  examples: ['quorate outbox --engine postgres://app@db.example/shop', 'quorate outbox webhooks'],
  async ask(shared, only, time) {
    if (only === undefined)
      return listed(['NAME', 'PENDING', 'DEAD LETTERS', 'SINCE'], await shared.outboxes(time), (each) => {
        const since = each.since === undefined ? undefined : new Date(each.since);
        return [each.name, each.waiting, each.parked, since];
      });
    const limit = (await shared.outboxes(time)).find(({ name }) => name === only)?.parked ?? 0;
    // Leave out the message bodies, which may be confidential.
    const parked = (await shared.outbox(only).deadLetters({ limit: Math.max(1, limit), ...time })).map(
      ({ id, key, why, holdsKey }) => ({
        id,
        key,
        why,
        holdsKey,
      }),
    );
    return listed(['ID', 'KEY', 'BLOCKS KEY', 'ERROR'], parked, ({ id, key, why, holdsKey }) => [
      ...[id, key, holdsKey ? 'yes' : 'no', why],
    ]);
  },
};

const sagas: Listing = {
  name: 'sagas',
  description: 'list unfinished sagas with their current step, version and last error',
  argument: ['name', 'list only sagas with this name'],
  examples: ['quorate sagas --engine postgres://app@db.example/shop', 'quorate sagas orders --json'],
  ask: async (shared, only, time) =>
    listed(['NAME', 'ID', 'STATE', 'STEP', 'SINCE', 'VERSION', 'ERROR'], await shared.openSagas(only, time), (saga) => {
      const step = saga.direction === 'back' ? `${saga.step}, compensating` : saga.step;
      return [saga.name, saga.id, saga.state, step, saga.since, saga.version, saga.why];
    }),
};

export function engineCommands(): Command[] {
  return [locks, jobs, outbox, sagas].map((listing) => {
    const { name, description, argument, examples } = listing;
    const engine =
      'URL of the database, with the scheme postgres, redis, valkey, mysql, etcd, consul, zookeeper or quorate';
    const command = withExamples(new Command(name), examples)
      .description(description)
      .argument(`[${argument[0]}]`, argument[1])
      .addOption(new Option('--engine <url>', engine).env('QUORATE_ENGINE'))
      .option('--prefix <text>', 'the schema, database or key prefix that the application uses, if it sets one')
      .option('--json', 'print one JSON object per line', false)
      .addOption(timeoutOption());
    return withTlsOptions(command, 'for a quorate:// engine also ').action(
      (given: string | undefined, flags: EngineFlags) => show(listing, given, flags),
    );
  });
}

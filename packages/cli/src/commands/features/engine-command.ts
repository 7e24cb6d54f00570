/** What the commands on an application's backend share: their flags, the connection, and their output. */

import type { Coordinator, ListOptions, MissedRunPolicy } from '@quorate/engines';
import { allowPlainText, toJsonText } from '@quorate/engines/internal';
import { Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { columns } from '../support/columns.ts';
import { writeOutput } from '../support/output.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { print, timeoutOption, withExamples } from '../support/with-client.ts';
import { type ConnectionFlags, exitSoon, forDisplay, withEngineOptions } from './engine-flags.ts';
import { engineUrlOf } from './engine-or-cluster.ts';
import { openEngine } from './engine-url.ts';

/** The flags that a command adds with {@link Listing.options}. */
export interface ListingFlags {
  readonly state?: string;
  readonly limit?: number;
  readonly group?: string;
  readonly key?: string;
  readonly priority?: number;
  readonly delay?: number;
  readonly follow?: boolean;
  readonly after?: string;
  readonly position?: number;
  readonly skipUnhandled?: boolean;
  readonly unencoded?: boolean;
  readonly fromStep?: string;
  readonly afterUndone?: 'keep' | 'repeat';
  readonly calls?: 'failed';
  readonly outOfOrder?: boolean;
  readonly dryRun?: boolean;
  readonly dedupeKey?: string;
  readonly errorGroup?: string;
  readonly startWith?: string;
  readonly whenUsed?: 'refuse' | 'ignore';
  readonly id?: string;
  readonly idPrefix?: string;
  readonly input?: string;
  readonly sender?: string;
  readonly tag?: readonly string[];
  readonly since?: Date;
  readonly until?: Date;
  readonly finishedSince?: Date;
  readonly finishedUntil?: Date;
  readonly orderBy?: 'started' | 'finished';
  readonly reverse?: boolean;
  readonly interval?: number;
  readonly step?: string;
  readonly cron?: string;
  readonly timeZone?: string;
  readonly every?: number;
  readonly missed?: MissedRunPolicy;
  readonly overlap?: 'skip' | 'allow';
  /** For an action that prints by itself. It returns an empty message and no objects. */
  readonly json?: boolean;
}

export interface EngineFlags extends ConnectionFlags, ListingFlags {
  readonly json: boolean;
  readonly all?: boolean;
  readonly lost?: boolean;
}

type Cell = string | number | Date | undefined;

export interface Listed {
  /** The table to print, starting with its header. */
  readonly rows: readonly (readonly Cell[])[];
  /** The records to print with `--json`. */
  readonly objects: readonly object[];
}

export function listed<T extends object>(
  head: readonly string[],
  objects: readonly T[],
  rowOf: (one: T) => readonly Cell[],
): Listed {
  return { rows: [head, ...objects.map(rowOf)], objects };
}

/** Invoked as `quorate COMMAND ACTION ARGUMENTS`. A change throws if it has changed nothing. */
export interface Action {
  readonly name: string;
  readonly arguments: readonly string[];
  readonly description: string;
  /** Whether it makes any number of requests. `--timeout` then limits each of them, and not the total. */
  readonly isLong?: boolean;
  /** Whether it accepts `--limit`. */
  readonly hasLimit?: boolean;
  /** The flags that only this action accepts, or that it shares with the listing. */
  readonly flags?: readonly (keyof ListingFlags)[];
  /**
   * `args` lacks its last element with `--all`. Returns what to print, without and with `--json`. A listing returns
   * `objects`.
   */
  run(
    shared: Coordinator<never>,
    args: readonly string[],
    time: ListOptions,
    flags: ListingFlags,
  ): Promise<{ message: string; object: object; objects?: readonly object[] }>;
}

interface Work {
  readonly isLong?: boolean | undefined;
  run(shared: Coordinator<never>, time: ListOptions): Promise<{ text: string; objects: readonly object[] }>;
}

export interface Listing {
  readonly name: string;
  readonly description: string;
  readonly argument: readonly [name: string, description: string];
  readonly examples: readonly string[];
  readonly actions?: readonly Action[];
  readonly options?: () => readonly Option[];
  /** The flags that the listing of one name accepts. A flag that neither it nor an action lists applies to all. */
  readonly flags?: readonly (keyof ListingFlags)[];
  /** The description of `--all`, which replaces the last argument of the actions that mention it there. */
  readonly allFlag?: string;
  /** The listing that `--lost` selects instead. */
  readonly lost?: Pick<Listing, 'description' | 'ask'>;
  ask(
    shared: Coordinator<never>,
    argument: string | undefined,
    time: ListOptions,
    flags: ListingFlags,
  ): Promise<Listed>;
}

export const whenUsedOption = (): Option =>
  new Option(
    '--when-used <what>',
    'for an id or a dedupe key that was used with other content (default: refuse)',
  ).choices(['refuse', 'ignore']);

/** Formats a table cell. Times are shown to the second. */
function shown(cell: Cell): string {
  if (cell instanceof Date) return cell.toISOString().replace(/\.\d+Z$/, 'Z');
  return cell === undefined ? '-' : String(cell);
}

export const tableOf = ({ rows }: Listed): string => columns(rows.map((row) => row.map(shown)));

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

/** Opens the backend, prints the result of `work`, and closes the backend. */
export async function execute(work: Work, url: URL, flags: EngineFlags): Promise<void> {
  try {
    const timeoutMs = flags.timeout * 1000;
    const engine = await openEngine({ url, prefix: flags.prefix, timeoutMs, tlsFlags: flags });
    try {
      if (flags.unencoded === true) allowPlainText(engine.shared.context);
      // Give the engine slightly longer, so that the timeout reported is the one that mentions --timeout.
      const time = { timeoutMs: timeoutMs + 100 };
      const run = (): ReturnType<Work['run']> => work.run(engine.shared, time);
      const { text, objects } = await (work.isLong === true ? run() : within(flags.timeout, run));
      if (flags.json) for (const one of objects) print(toJsonText(one));
      else writeOutput(text);
    } finally {
      void Promise.allSettled([engine.close()]);
      exitSoon();
    }
  } catch (error) {
    throw forDisplay(error, url);
  }
}

/** Returns the work that the arguments ask for. A single argument is always a name to list, even if it is `run`. */
function workOf(listing: Listing, args: readonly string[], flags: EngineFlags): Work {
  const [first, ...rest] = args;
  // Otherwise `redrive NAME --all --limit 10` would redrive everything.
  const limited = listing.actions?.find(({ hasLimit }) => hasLimit);
  if (limited !== undefined && flags.limit !== undefined && first !== limited.name)
    throw new SettingsError(`--limit applies only to quorate ${listing.name} ${usageOf(limited)}`);
  const own = (args.length === 1 ? listing : listing.actions?.find(({ name }) => name === first))?.flags ?? [];
  for (const form of [listing, ...(listing.actions ?? [])])
    for (const flag of form.flags ?? [])
      if (flag !== 'state' && flag !== 'limit' && flags[flag] !== undefined && !own.includes(flag))
        throw misplaced(listing, flag, listing.flags?.includes(flag) === true);
  const state = own.includes('state') ? undefined : flags.state;
  const limit = own.includes('limit') ? undefined : flags.limit;
  if (limited === undefined && args.length !== 1 && (state ?? limit) !== undefined)
    throw misplaced(listing, state === undefined ? 'limit' : 'state', true);
  if (rest.length === 0 && flags.all !== true)
    return {
      async run(shared, time) {
        const result = await (flags.lost === true ? listing.lost! : listing).ask(shared, first, time, flags);
        return { objects: result.objects, text: tableOf(result) };
      },
    };
  const actions = listing.actions ?? [];
  const action = actions.find(({ name }) => first === name);
  if (action === undefined) {
    const usages = [`[${listing.argument[0]}]`, ...actions.map(usageOf)];
    throw new SettingsError(`usage: ${usages.map((usage) => `quorate ${listing.name} ${usage}`).join(', or ')}`);
  }
  const isAll = flags.all === true;
  if (rest.length !== action.arguments.length - (isAll ? 1 : 0) || (isAll && !usageOf(action).includes('--all')))
    throw new SettingsError(`usage: quorate ${listing.name} ${usageOf(action)}`);
  return {
    isLong: action.isLong,
    async run(shared, time) {
      const { message, object, objects } = await action.run(shared, rest, time, flags);
      return { objects: objects ?? [{ action: first, ...object }], text: message && `${message}\n` };
    },
  };
}

/** Names every form of the command that accepts the flag. */
function misplaced(listing: Listing, flag: keyof ListingFlags, isOfListing: boolean): SettingsError {
  const actions = listing.actions?.filter((action) => action.flags?.includes(flag)) ?? [];
  const usages = [...(isOfListing ? [`<${listing.argument[0]}>`] : []), ...actions.map(usageOf)];
  const name = flag.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`);
  return new SettingsError(
    `--${name} applies only to ${usages.map((each) => `quorate ${listing.name} ${each}`).join(', and to ')}`,
  );
}

const usageOf = (action: Action): string => [action.name, ...action.arguments].join(' ');

export function engineCommand(listing: Listing): Command {
  const { name, description, argument, examples, actions = [], allFlag } = listing;
  const command = new Command(name).description(description).argument(`[${argument[0]}]`, argument[1]);
  withEngineOptions(command).option('--json', 'print one JSON object per line', false).addOption(timeoutOption());
  for (const option of listing.options?.() ?? []) command.addOption(option);
  if (allFlag !== undefined) command.option('--all', allFlag);
  if (listing.lost !== undefined) command.option('--lost', listing.lost.description);
  if (actions.length > 0) {
    // These are not subcommands, which would hide a cron job or an outbox that has the name of one.
    const help = columns(actions.map((action) => [`  ${usageOf(action)}`, action.description]));
    command.usage(`[options] [${argument[0]} | action arguments...]`).allowExcessArguments();
    command.addHelpText('after', `\nActions:\n${help.trimEnd()}`);
  }
  return withTlsOptions(withExamples(command, examples), 'for a quorate:// engine also ').action(
    (_first: string | undefined, flags: EngineFlags) =>
      execute(workOf(listing, command.args, flags), engineUrlOf(command), flags),
  );
}

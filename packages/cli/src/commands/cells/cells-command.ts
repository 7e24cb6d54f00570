/** `quorate cells`: declares cells, shows where tenants are, and moves them. */

import type { CellDeclaration } from '@quorate/services/cells';
import { Command, InvalidArgumentError } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { writeError } from '../support/output.ts';
import { pluralize } from '../support/pluralize.ts';
import { print, withExamples } from '../support/with-client.ts';
import { reportingMoves } from './move-reporter.ts';
import { statusText } from './status-text.ts';
import { type CellFlags, cellsSubcommand, withControl } from './with-control.ts';

const TARGETS = 'a service name, or host:port addresses separated by commas';

export function cellsCommand(): Command {
  const command = new Command('cells').description('declare cells, show where tenants are, and move them');
  command.addCommand(statusCommand(), { isDefault: true });
  for (const each of [...setUpCommands(), ...moveCommands()]) command.addCommand(each);
  return withExamples(command, [
    'quorate cells init a=10.0.1.1:3000 b=shop-b --config cells.config.mjs',
    'quorate cells status --engine postgres://app@db.example/control',
    'quorate cells move acme b --config cells.config.mjs',
    'quorate cells drain a --config cells.config.mjs',
  ]);
}

function statusCommand(): Command {
  return cellsSubcommand('status', 'list the cells and the unfinished moves')
    .argument('[tenant]', "print only this tenant's cell")
    .action((tenant: string | undefined, flags: CellFlags, command: Command) =>
      withControl(command, 'optional', async (control) => {
        if (tenant !== undefined) {
          const cell = await control.locate(tenant);
          return print(flags.json ? JSON.stringify({ tenant, cell }) : cell);
        }
        const status = await control.status();
        print(flags.json ? JSON.stringify(status) : statusText(status));
      }),
    );
}

function setUpCommands(): Command[] {
  const report = ({ json }: CellFlags, object: object, message: string): void =>
    print(json ? JSON.stringify(object) : message);
  const init = cellsSubcommand('init', "create the routing table, and the ownership table in each cell's database")
    .argument('<name=target...>', `the cells; a target is ${TARGETS}`)
    .option('--buckets <count>', 'number of buckets, which can never change (default: 256)', wholeNumber(1))
    .action((pairs: string[], flags: CellFlags & { buckets?: number }, command: Command) => {
      const cells = declarationsOf(pairs);
      return withControl(command, 'required', async (control) => {
        const isCreated = await control.init(cells, { buckets: flags.buckets });
        const created = `created the cell table with ${pluralize(pairs.length, 'cell')}`;
        report(flags, { isCreated }, isCreated ? created : 'the cell table exists already; nothing has changed');
      });
    });
  const add = cellsSubcommand('add', 'add an empty cell, or change the target or weight of a cell and end its drain')
    .argument('<cell>', 'the name of the cell')
    .argument('<target>', TARGETS)
    .option('--weight <number>', 'share of the buckets, relative to the other cells (default: 1)', weight)
    .action((cell: string, target: string, flags: CellFlags & { weight?: number }, command: Command) =>
      withControl(command, 'optional', async (control) => {
        await control.add(cell, { ...declarationOf(target), weight: flags.weight });
        report(flags, { cell }, `declared cell ${cell}; quorate cells rebalance gives it its share of the tenants`);
      }),
    );
  const remove = cellsSubcommand('remove', 'remove a cell that has been drained')
    .argument('<cell>', 'the name of the cell')
    .action((cell: string, flags: CellFlags, command: Command) =>
      withControl(command, 'optional', async (control) => {
        await control.remove(cell);
        report(flags, { cell }, `removed cell ${cell}`);
      }),
    );
  return [init, add, remove];
}

function moveCommands(): Command[] {
  const move = cellsSubcommand('move', 'move a tenant to another cell while it is being served')
    .argument('<tenant>', 'the tenant key')
    .argument('<cell>', 'the cell to move it to')
    .action((tenant: string, cell: string, flags: CellFlags, command: Command) =>
      withControl(command, 'required', (control) =>
        reportingMoves(flags, `tenant ${tenant} is in cell ${cell}`, (options) => control.move(tenant, cell, options)),
      ),
    );
  const drain = cellsSubcommand('drain', 'move all tenants out of a cell; run it again to continue')
    .argument('<cell>', 'the cell to empty')
    .action((cell: string, flags: CellFlags, command: Command) =>
      withControl(command, 'required', (control) =>
        reportingMoves(flags, `cell ${cell} is empty`, (options) => control.drain(cell, options)),
      ),
    );
  const rebalance = cellsSubcommand('rebalance', 'move buckets until each cell has its share').action(
    (flags: CellFlags, command: Command) =>
      withControl(command, 'required', (control) =>
        reportingMoves(flags, 'every cell has its share', (options) => control.rebalance(options)),
      ),
  );
  const resume = cellsSubcommand('resume', 'finish the moves that a crashed mover has left')
    .option('--watch', 'keep running, and take over whenever a mover crashes', false)
    .action((flags: CellFlags & { watch: boolean }, command: Command) =>
      withControl(command, 'required', async (control) => {
        if (!flags.watch) return reportingMoves(flags, 'no move is unfinished', (options) => control.resume(options));
        // A wrong database should fail the start.
        await control.status();
        writeError('watching for interrupted moves\n');
        await reportingMoves(flags, 'stopped', (options) => control.standby(options));
      }),
    );
  return [move, drain, rebalance, resume];
}

const declarationOf = (target: string): CellDeclaration =>
  target.includes(':') ? { addresses: target.split(',') } : { service: target };

function declarationsOf(pairs: readonly string[]): Record<string, CellDeclaration> {
  const cells = new Map<string, CellDeclaration>();
  for (const pair of pairs) {
    const [, name, target] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
    if (name === undefined) throw new SettingsError(`expected name=target, such as a=10.0.1.1:3000, not ${pair}`);
    if (cells.has(name)) throw new SettingsError(`cell ${name} is given twice`);
    cells.set(name, declarationOf(target!));
  }
  return Object.fromEntries(cells);
}

function weight(text: string): number {
  if (Number(text) > 0 && Number.isFinite(Number(text))) return Number(text);
  throw new InvalidArgumentError('expected a number greater than 0.');
}

/** Describes log entries for display. */
import type { Command } from '@quorate/cluster/core/codec';
import type { Entry } from '@quorate/patterns/consensus/raft';
import { textOf } from '../oracle/answers.ts';
import { forEachCommand } from '../oracle/commands-of.ts';
import { nameOf } from '../oracle/large-values.ts';

export function textOfEntry(entry: Entry): string {
  switch (entry.kind) {
    case 'empty':
      return 'no-op entry of a new leader';
    case 'configuration':
      return `configuration: ${entry.configuration.voters.length} voters`;
    case 'data': {
      const commands: string[] = [];
      forEachCommand(entry.data, ({ command }) => commands.push(textOfCommand(command)));
      return commands.join('; ');
    }
  }
}

function textOfCommand(command: Command): string {
  switch (command.kind) {
    case 'put':
      return `${textOf(command.key)} = ${nameOf(command.value)}`;
    case 'delete-range':
      return `delete ${textOf(command.key)}`;
    case 'add':
      return `${textOf(command.key)} + ${command.by}`;
    case 'txn':
      return 'a transaction';
    default:
      return command.kind.replaceAll('-', ' ');
  }
}

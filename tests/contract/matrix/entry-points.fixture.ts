/** Finds the entry points that the type declarations of the API do not show. */
import { SessionStore as ExpressStore } from '@quorate/adapters/express-session';
import { SessionStore as FastifyStore } from '@quorate/adapters/fastify-session';
import * as keyv from '@quorate/adapters/keyv';
import * as socketIo from '@quorate/adapters/socket.io';
import { actorsCommand } from '@quorate/cli/commands/features/actors';
import { featureCommands, operatingCommands } from '@quorate/cli/commands/features/engines';
import { servicesCommand } from '@quorate/cli/commands/services/services-command';
import * as nestjs from '@quorate/engines/nestjs';
import { postgres } from '@quorate/engines/postgres';
import { sandbox } from '@quorate/engines/testing';
import type { PublicMethod } from './public-methods.fixture.ts';

type Command = ReturnType<typeof actorsCommand>;

/** The commands on an application's backend. A command keeps the flags that it has parsed, so each call makes new ones. */
export const commands = (): Command[] => [
  ...featureCommands(),
  ...operatingCommands(),
  actorsCommand(),
  servicesCommand(),
];

/** The actions in the help of a command, each with a placeholder for every argument. */
export function actionsOf(command: Command): string[][] {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const lines = /^Actions:\n(.*?)\n\n/ms.exec(help)?.[1]?.matchAll(/^ {2}([a-z-]+)((?: <[^>]+>)*)/gm) ?? [];
  return Array.from(lines, ([, name, parameters]) => [name!, ...(parameters!.match(/</g) ?? []).map(() => 'x')]);
}

const functionsOf = (prefix: string, owner: object): string[] =>
  Object.getOwnPropertyNames(owner)
    .filter((name) => typeof Reflect.get(owner, name) === 'function')
    .map((name) => prefix + name);

function sqlFunctions(): string[] {
  const { migration } = postgres({ query: async () => ({ rows: [], rowCount: 0 }) });
  return [...new Set(migration.matchAll(/must not have access to (\w+)\(\)/g).map(([, name]) => `sql:${name}`))];
}

export function entryPoints(): PublicMethod[] {
  const ids = [
    ...commands().flatMap((command) =>
      [[], ...actionsOf(command)].map(([action]) => `cli:${command.name()}${action ? `.${action}` : ''}`),
    ),
    ...sqlFunctions(),
    ...functionsOf('nestjs:', nestjs),
    ...functionsOf('nestjs:QuorateModule.', nestjs.QuorateModule),
    ...functionsOf('adapters:', { ExpressStore, FastifyStore, ...keyv, ...socketIo }),
    'testing:sandbox',
    ...functionsOf('testing:Sandbox.', sandbox()),
  ];
  return ids.map((id) => ({ id, owner: undefined, name: id, parameters: [], isVariadic: false }));
}

/** `certs`: an authority and certificates for a small cluster. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findAddress } from '@quorate/cluster/client';
import { Command, InvalidArgumentError } from 'commander';
import { type Certified, certify } from '../../certificates/directory.ts';
import type { Subject } from '../../certificates/make.ts';
import { DATA_KEY_FILE } from '../../node/data-keys.ts';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { withExamples } from '../support/with-client.ts';

interface CertsFlags {
  readonly directory: string;
  readonly clients?: readonly string[];
  readonly days: number;
}

/** As the name of a directory and of a common name. */
const NAME = /^[\w][\w.-]*$/;

export function certsCommand(): Command {
  return withExamples(new Command('certs'), [
    'quorate certs a=10.0.0.1 b=10.0.0.2 c=10.0.0.3   # then copy certs/a to the machine of a, and so on',
    'quorate certs d=10.0.0.4,d.example               # one more, of the same authority; or a new one in time',
    'quorate certs --clients billing,reports          # for programs that are no nodes',
  ])
    .description('make certificates for the nodes and clients of a cluster, and an authority for them')
    .argument('[nodes...]', 'each as name=host, or name=host,host; hosts as the others call it', collect)
    .option('--clients <names>', 'for clients, by these common names (default: one called client)', clientNames)
    .option('--directory <directory>', 'where they are kept', 'certs')
    .option('--days <count>', 'how long they are valid', wholeNumber(1, 36_500), 730)
    .action(
      async (given: readonly Subject[] | undefined, { directory, clients, days }: CertsFlags, command: Command) => {
        const nodes = given ?? [];
        if (nodes.length === 0 && clients === undefined)
          command.error('error: for whom? quorate certs a=10.0.0.1 b=10.0.0.2 c=10.0.0.3');
        const names = clients ?? (existsSync(join(directory, 'client')) ? [] : ['client']);
        const subjects = [...nodes, ...names.map((name) => ({ name, hosts: [], isServer: false }))];
        const twice = subjects.find(({ name }, at) => subjects.findIndex((other) => other.name === name) !== at);
        if (twice !== undefined)
          command.error(`error: two are called ${twice.name}: each has a directory of that name`);
        process.stdout.write(told(directory, await certify(directory, subjects, days)));
      },
    );
}

function collect(text: string, before: readonly Subject[] = []): readonly Subject[] {
  const equals = text.indexOf('=');
  const [name, given] = [text.slice(0, equals), text.slice(equals + 1)];
  // With a port, as in --initial-cluster, it is the same host.
  const hosts = given.split(',').map((host) => findAddress(host)?.host ?? host);
  if (equals < 1 || !NAME.test(name) || hosts.some((host) => !/^[\w.:*-]+$/.test(host)))
    throw new InvalidArgumentError('expected name=host, like a=10.0.0.1 or a=a.example,10.0.0.1.');
  return [...before, { name, hosts, isServer: true }];
}

function clientNames(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.every((name) => NAME.test(name))) return names;
  throw new InvalidArgumentError('expected names of letters, digits, dots and dashes, separated by commas.');
}

function told(directory: string, made: readonly Certified[]): string {
  const rows = made.map(({ name, hosts, isServer, directory: own, until }) => {
    const whose = isServer ? `node ${name} at ${hosts.join(', ')}` : `clients, by the name ${name}`;
    return [own, `${whose}, until ${until.toISOString().slice(0, 10)}`];
  });
  const node = made.find(({ isServer }) => isServer);
  const client = made.find(({ isServer }) => !isServer);
  return [
    columns(rows).trimEnd(),
    `${join(directory, 'ca.key')} makes more of them: keep it where nobody else can read it, and not on the nodes`,
    ...(node === undefined
      ? []
      : [
          `${join(directory, DATA_KEY_FILE)} is in each node’s directory too: with it they encrypt the data that they share without a leader`,
          'copy each node’s directory to its machine, and name it there: quorate serve --tls DIRECTORY',
        ]),
    ...(client === undefined ? [] : [`clients name theirs: quorate get KEY --tls ${client.directory}`]),
    '',
  ].join('\n');
}

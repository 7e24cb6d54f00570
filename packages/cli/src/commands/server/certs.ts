/** `certs`: creates a certificate authority (CA) and certificates for a small cluster, or for services. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findAddress } from '@quorate/cluster/client';
import { Command, InvalidArgumentError } from 'commander';
import { DATA_KEY_FILE } from 'quorate/internal/node/data-keys';
import { type Certified, certify } from '../../certificates/directory.ts';
import type { Subject } from '../../certificates/make.ts';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { withExamples } from '../support/with-client.ts';

interface CertsFlags {
  readonly directory?: string;
  readonly services?: readonly string[];
  readonly clients?: readonly string[];
  readonly days: number;
}

/** A name must be valid both as a directory name and as a certificate's common name. */
const NAME = /^[\w][\w.-]*$/;

export function certsCommand(): Command {
  return withExamples(new Command('certs'), [
    'quorate certs a=10.0.0.1 b=10.0.0.2 c=10.0.0.3   # then copy certs/a to node a, and so on',
    'quorate certs d=10.0.0.4,d.example               # add or renew a certificate, using the same CA',
    'quorate certs --clients billing,reports          # client certificates for applications',
    'quorate certs --services web,orders              # for mutual TLS between services, from a separate CA',
  ])
    .description('create a certificate authority and TLS certificates for nodes and clients, or for services')
    .argument('[nodes...]', 'nodes as name=host[,host…], with the hosts by which other nodes reach them', collect)
    .option('--clients <names>', 'comma-separated common names for client certificates (default: client)', clientNames)
    .option('--services <names>', 'comma-separated services, for mutual TLS between them', serviceNames)
    .option('--directory <directory>', 'output directory (default: certs, or service-certs with --services)')
    .option('--days <count>', 'validity period in days', wholeNumber(1, 36_500), 730)
    .action(async (given: readonly Subject[] | undefined, flags: CertsFlags, command: Command) => {
      const { clients, services, days, directory = services === undefined ? 'certs' : 'service-certs' } = flags;
      const nodes = given ?? [];
      if (services !== undefined) {
        if (nodes.length > 0 || clients !== undefined)
          command.error('error: services have a CA of their own: run quorate certs separately for nodes and clients');
        const subjects = services.map((name) => ({ name, hosts: [name], isServer: true }));
        return void process.stdout.write(
          formatServices(directory, await certify(directory, subjects, days, 'service')),
        );
      }
      if (nodes.length === 0 && clients === undefined)
        command.error('error: name at least one node or client, as in quorate certs a=10.0.0.1 b=10.0.0.2 c=10.0.0.3');
      const names = clients ?? (existsSync(join(directory, 'client')) ? [] : ['client']);
      const subjects = [...nodes, ...names.map((name) => ({ name, hosts: [], isServer: false }))];
      const twice = subjects.find(({ name }, at) => subjects.findIndex((other) => other.name === name) !== at);
      if (twice !== undefined)
        command.error(`error: duplicate name ${twice.name}: each node and client needs its own directory`);
      process.stdout.write(formatReport(directory, await certify(directory, subjects, days)));
    });
}

function collect(text: string, before: readonly Subject[] = []): readonly Subject[] {
  const equals = text.indexOf('=');
  const [name, given] = [text.slice(0, equals), text.slice(equals + 1)];
  // Ignore a port, so that entries can be copied from --initial-cluster.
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

function serviceNames(text: string): readonly string[] {
  return [...new Set(clientNames(text.toLowerCase()))];
}

function formatServices(directory: string, made: readonly Certified[]): string {
  const rows = made.map((each) => [
    each.directory,
    `service ${each.name}, until ${each.until.toISOString().slice(0, 10)}`,
  ]);
  return [
    columns(rows).trimEnd(),
    `${join(directory, 'ca.key')} can issue certificates: keep it secret, and do not copy it to the services`,
    "copy each service's directory to its machines, and use it with: quorate proxy --service-tls DIRECTORY",
    '',
  ].join('\n');
}

function formatReport(directory: string, made: readonly Certified[]): string {
  const rows = made.map(({ name, hosts, isServer, directory: own, until }) => {
    const whose = isServer ? `node ${name} at ${hosts.join(', ')}` : `client certificate for ${name}`;
    return [own, `${whose}, until ${until.toISOString().slice(0, 10)}`];
  });
  const node = made.find(({ isServer }) => isServer);
  const client = made.find(({ isServer }) => !isServer);
  return [
    columns(rows).trimEnd(),
    `${join(directory, 'ca.key')} can issue certificates: keep it secret, and do not copy it to the nodes`,
    ...(node === undefined
      ? []
      : [
          `${join(directory, DATA_KEY_FILE)} encrypts shared data in transit; each node's directory has a copy`,
          "copy each node's directory to its machine, and start the node with: quorate serve --tls DIRECTORY",
        ]),
    ...(client === undefined ? [] : [`clients use their own directory: quorate get KEY --tls ${client.directory}`]),
    '',
  ].join('\n');
}

import { join, resolve as resolvePath } from 'node:path';
import { fileURLToPath } from 'node:url';
import { certify } from '../certificates/directory.ts';
import { onStopSignal } from '../commands/support/stop-signals.ts';
import { isColoured } from '../commands/support/terminal.ts';
import { type DevNode, type DevOptions, expectStopped, prepareDevCluster } from './layout.ts';
import { HOPELESS_STATUS } from './supervised-process.ts';
import { Supervisor } from './supervisor.ts';

const script = fileURLToPath(new URL('../../bin/quorate.js', import.meta.url));
const CERTIFICATE_DAYS = 365;
const colors = [36, 33, 35, 32, 34, 31];

/** Runs a cluster of processes on this machine until it is told to stop. Resolves with the exit status. */
export async function runDev(options: DevOptions): Promise<number> {
  if (options.fresh) await expectStopped(options.directory);
  const nodes = prepareDevCluster(options);
  if (options.tls === true) await certifyAll(nodes, options);
  const paint = isColoured(process.stdout);
  const width = Math.max(...nodes.map(({ name }) => name.length));
  const prefixes = new Map(
    nodes.map(({ name }, at) => {
      const label = `${name.padEnd(width)} |`;
      return [name, paint ? `\u001b[${colors[at % colors.length]}m${label}\u001b[0m` : label];
    }),
  );
  return await new Promise((resolve) => {
    const supervisor = new Supervisor({
      nodes: nodes.map(({ name, configFile }) => ({ name, arguments: ['serve', '--config', configFile] })),
      script,
      line: (node, text) => process.stdout.write(`${prefixes.get(node)} ${text}\n`),
      ready: () => process.stdout.write(banner(nodes, options)),
      hopeless: (node, status) => {
        process.stderr.write(
          `quorate dev: ${node} cannot start (status ${status}, see its last line above); stopping the others\n`,
        );
        finish(HOPELESS_STATUS);
      },
    });
    let stopping = false;
    const finish = (status: number): void => {
      if (stopping) {
        process.stderr.write('quorate dev: stopping at once\n');
        supervisor.kill();
        return;
      }
      stopping = true;
      void supervisor.stop().then(() => resolve(status));
    };
    const interrupted = (): void => {
      if (!stopping) process.stdout.write('\nstopping all nodes (once more to stop at once)\n');
      finish(0);
    };
    onStopSignal(['SIGINT', 'SIGTERM', 'SIGHUP'], interrupted);
    supervisor.start();
  });
}

/** New ones at each start, of the authority of the first. */
async function certifyAll(nodes: readonly DevNode[], { directory }: DevOptions): Promise<void> {
  const subjects = nodes.map(({ name, host }) => ({ name, hosts: [host], isServer: true }));
  const client = { name: 'client', hosts: [], isServer: false };
  await certify(join(directory, 'tls'), [...subjects, client], CERTIFICATE_DAYS);
}

/** What other programs have to be told first. */
const WITH_CERTIFICATES = [
  'export ETCDCTL_CACERT=$QUORATE_CLIENT_TLS/ca.crt ETCDCTL_CERT=$QUORATE_CLIENT_TLS/tls.crt ETCDCTL_KEY=$QUORATE_CLIENT_TLS/tls.key',
  'curl -s --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY',
  'redis-cli --tls --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY',
] as const;

function banner(nodes: readonly DevNode[], options: DevOptions): string {
  const [first] = nodes as [DevNode];
  const last = nodes.at(-1) ?? first;
  const scheme = options.tls === true ? 'https' : 'http';
  const secure = options.tls === true ? 'https://' : '';
  const curl = options.tls === true ? WITH_CERTIFICATES[1] : 'curl -s';
  const redis = options.tls === true ? WITH_CERTIFICATES[2] : 'redis-cli';
  const rows = nodes.map(({ name, host, port, httpPort, etcdPort, redisPort }) => {
    return `  ${name}   native ${host}:${port}   http ${scheme}://${host}:${httpPort}/status   etcd ${secure}${host}:${etcdPort}   redis ${host}:${redisPort}`;
  });
  const isDefault = options.basePort === 7400 && nodes.length === 3;
  const more = isDefault ? '' : ` --endpoints ${nodes.map(({ host, port }) => `${host}:${port}`).join(',')}`;
  return [
    '',
    `Quorate is up: ${nodes.length} node${nodes.length === 1 ? '' : 's'}, one process each. Data: ${options.directory}`,
    '',
    ...rows,
    '',
    // A browser has no certificate, unless it is given one.
    ...(options.tls === true ? [] : [`See it, and look after it: http://${first.host}:${first.httpPort}/`, '']),
    'Try, in another terminal:',
    ...(options.tls === true
      ? [
          `  export QUORATE_CLIENT_TLS=${join(resolvePath(options.directory), 'tls/client')}`,
          `  ${WITH_CERTIFICATES[0]}`,
        ]
      : []),
    `  etcdctl --endpoints ${secure}${first.host}:${first.etcdPort} put a 1`,
    `  etcdctl --endpoints ${secure}${last.host}:${last.etcdPort} get a`,
    `  ${redis} -p ${first.redisPort} SET user:1 ada`,
    `  ${redis} -p ${last.redisPort} GET user:1`,
    `  npx quorate put a 1${more}`,
    `  npx quorate status${isDefault ? '' : ` --endpoints ${nodes.map((node) => `${node.host}:${node.httpPort}`).join(',')}`}`,
    `  kill -9 $(${curl} ${scheme}://${first.host}:${first.httpPort}/status | grep -o '"pid": [0-9]*' | grep -o '[0-9]*')   # it comes back`,
    '',
    'Ctrl-C stops all nodes; the next start finds their data.',
    '',
    '',
  ].join('\n');
}

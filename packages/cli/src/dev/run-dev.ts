import { channel } from 'node:diagnostics_channel';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shareToken } from 'quorate/internal/node/token-file';
import { certify } from '../certificates/directory.ts';
import { pluralize } from '../commands/support/pluralize.ts';
import { onStopSignal } from '../commands/support/stop-signals.ts';
import { expectApplicationFile, planApplication } from './application.ts';
import { type DevNode, type DevOptions, expectStopped, prepareDevCluster } from './layout.ts';
import { NodeOutput } from './node-output.ts';
import { applicationSummary, summary } from './summary.ts';
import { FATAL_STATUS, type SupervisedNode } from './supervised-process.ts';
import { Supervisor } from './supervisor.ts';

const script = fileURLToPath(new URL('../../../quorate/bin/quorate.js', import.meta.url));
const CERTIFICATE_DAYS = 365;
/** Announces that the application is up. The repository's `npm start` postpones work until then. */
const applicationReady = channel('quorate.dev.ready');

/** Runs a local cluster with one process per node until a stop signal arrives. Resolves with the exit status. */
export async function runDev(options: DevOptions): Promise<number> {
  if (options.app !== undefined) expectApplicationFile(options.app);
  if (options.fresh) await expectStopped(options.directory);
  const nodes = prepareDevCluster(options);
  if (options.tls === true) await certifyAll(nodes, options);
  // The printed token is valid on the dashboard of every node, and on that of the application.
  const token = await shareToken(nodes.map(({ name }) => join(options.directory, name)));
  const application = options.app === undefined ? undefined : planApplication(options.app, nodes, options, token);
  const clients = application === undefined ? [] : [...application.instances, application.dashboard];
  using output = new NodeOutput([...nodes, ...clients], options.verbose === true);
  return await new Promise((resolve) => {
    /** The cluster, and then its clients. They stop in reverse order, so that the clients can hand over their work. */
    const running: Supervisor[] = [];
    let stopping = false;
    const supervise = (processes: readonly SupervisedNode[], ready: () => void): void => {
      const supervisor = new Supervisor({
        nodes: processes,
        script,
        line: (node, text) => output.log(node, text),
        exited: (node, text, lastLines) => output.report(node, text, lastLines),
        restarted: (node, pid) => output.report(node, `is running again as process ${pid}`, []),
        ready: () => {
          if (!stopping) ready();
        },
        failedToStart: (node, lastLines) => {
          output.report(node, 'failed to start; stopping the cluster', lastLines);
          process.stderr.write(
            'If a port is in use, choose other ports with --base-port and another --data directory.\n',
          );
          finish(FATAL_STATUS);
        },
      });
      running.push(supervisor);
      supervisor.start();
    };
    const stopAll = async (): Promise<void> => {
      for (const supervisor of running.toReversed()) await supervisor.stop();
    };
    const finish = (status: number): void => {
      if (stopping) {
        process.stderr.write('quorate dev: killing all nodes\n');
        for (const supervisor of running) supervisor.kill();
        return;
      }
      stopping = true;
      void stopAll().then(() => resolve(status));
    };
    const interrupted = (): void => {
      if (!stopping) process.stdout.write('\nStopping all nodes. Press Ctrl-C again to kill them.\n');
      finish(0);
    };
    const onClusterReady = (): void => {
      if (application === undefined) return void process.stdout.write(summary(nodes, options));
      process.stdout.write(`Starting ${pluralize(application.instances.length, 'instance')} of ${options.app}...\n`);
      supervise(clients, () => {
        const processes = running.flatMap((supervisor) => supervisor.processes);
        process.stdout.write(applicationSummary(nodes, application, processes, options));
        applicationReady.publish(undefined);
      });
    };
    onStopSignal(['SIGINT', 'SIGTERM', 'SIGHUP'], interrupted);
    process.stdout.write(`Starting ${pluralize(nodes.length, 'node')}...\n`);
    supervise(
      nodes.map(({ name, configFile }) => ({ name, arguments: ['serve', '--config', configFile] })),
      onClusterReady,
    );
  });
}

/** Issues new certificates on every start, signed by the CA from the first start. */
async function certifyAll(nodes: readonly DevNode[], { directory }: DevOptions): Promise<void> {
  const subjects = nodes.map(({ name, host }) => ({ name, hosts: [host], isServer: true }));
  const client = { name: 'client', hosts: [], isServer: false };
  await certify(join(directory, 'tls'), [...subjects, client], CERTIFICATE_DAYS);
}

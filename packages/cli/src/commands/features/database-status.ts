/** `quorate status` for a database: the instances that work on it, and what needs an operator. */
import { listProcesses, type ProcessInfo } from '@quorate/engines/internal';
import { pluralize } from '../support/pluralize.ts';
import { type EngineFlags, execute, listed, tableOf } from './engine-command.ts';
import { listedProblems } from './problems.ts';

const INSTANCE_COLUMNS = ['HOST', 'PID', 'STARTED', 'LAST REPORT', 'RUNNING JOBS AND RUNS'];

function instanceOf({ host, pid, startedAt, seenAt, workers }: ProcessInfo) {
  return { host, pid, startedAt, seenAt, running: workers.reduce((sum, { running }) => sum + running, 0) };
}

/** Sets the exit status to 1 if a problem has the severity `error`. Rejects if the database does not respond. */
export function runDatabaseStatus(url: URL, flags: EngineFlags): Promise<void> {
  return execute(
    {
      async run(shared, time) {
        const engine = shared.context.backend.name;
        const instances = (await listProcesses(shared.context, time.timeoutMs)).map(instanceOf);
        const problems = await shared.admin.problems(time);
        if (problems.some(({ severity }) => severity === 'error')) process.exitCode = 1;
        const tables = [
          listed(INSTANCE_COLUMNS, instances, (each) => [
            each.host,
            each.pid,
            each.startedAt,
            each.seenAt,
            each.running,
          ]),
          listedProblems(problems),
        ].filter(({ objects }) => objects.length > 0);
        const summary = `${engine}: ${pluralize(instances.length, 'instance')} with background work, ${pluralize(problems.length, 'problem')}\n`;
        return { text: [summary, ...tables.map(tableOf)].join('\n'), objects: [{ engine, instances, problems }] };
      },
    },
    url,
    flags,
  );
}

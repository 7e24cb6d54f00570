import { Logger, makeWorkerUtils, run } from 'graphile-worker';
import type { Opening, System } from './system.ts';

/** It has the settings of its performance guide. */
export async function open({ url, onHandled }: Opening): Promise<System> {
  const common = { connectionString: url, logger: new Logger(() => () => {}) };
  const utils = await makeWorkerUtils(common);
  if (onHandled !== undefined)
    await run({
      ...common,
      concurrency: 24,
      noHandleSignals: true,
      taskList: { jobs: onHandled },
      preset: { worker: { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
    });
  return { add: (data) => utils.addJob('jobs', data) };
}

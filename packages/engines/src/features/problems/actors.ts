import type { ProcessTask } from '../../runtime/process-directory.ts';
import { type Check, type Finding, symptom, tally } from './check.ts';

const NAMED_MAX = 3;

/** The hosts report what fails, because finding it in the store would take a scan of every actor. */
export const actorsCheck: Check = {
  feature: 'actors',
  isSupported: ({ actors }) => actors !== undefined,
  async run(inspection) {
    const byType = new Map<string, ProcessTask[]>();
    for (const task of (await inspection.processes()).flatMap(({ tasks }) => tasks)) {
      const key = `${task.name}/${task.part}`;
      if (task.kind === 'actors') byType.set(key, [...(byType.get(key) ?? []), task]);
    }
    return [...byType.values()].map((tasks): Finding => {
      const failures = tasks.flatMap(({ failure }) => failure ?? []);
      const count = failures.reduce((sum, failure) => sum + failure.count, 0);
      const examples = failures.flatMap((failure) => [failure, ...(failure.others ?? [])]);
      const named = [...new Map(examples.map(({ example, error }) => [example, `${example}: ${error}`])).values()];
      const error = named.slice(0, NAMED_MAX).join('; ') || undefined;
      return {
        name: tasks[0]!.name,
        part: tasks[0]!.part,
        state: tally({ [tasks.length === 1 ? 'host' : 'hosts']: tasks.length }),
        symptoms: symptom('error', 'failing', count, ['actor', 'with failing messages or alarms'], error),
      };
    });
  },
};

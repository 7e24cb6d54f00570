import { listStreams } from '../stream/status.ts';
import { retries } from './attempts.ts';
import { type Check, type Finding, type Inspection, LATE, LATE_MS, symptom, tally } from './check.ts';

/** A group that was refused is not stored, so only its consumers can report it. */
async function refusedGroups(inspection: Inspection): Promise<Finding[]> {
  const tasks = (await inspection.processes()).flatMap(({ tasks }) => tasks);
  const refused = tasks.filter(({ kind, failure }) => kind === 'consumer' && failure !== undefined);
  return [...Map.groupBy(refused, ({ name, part }) => JSON.stringify([name, part])).values()].map((consumers) => {
    const { name, part, failure } = consumers[0]!;
    const symptoms = symptom('error', 'stuck', consumers.length, ['consumer', 'that cannot start'], failure!.error);
    return { name, part, state: 'Not created', symptoms };
  });
}

export const streamsCheck: Check = {
  feature: 'stream',
  isSupported: ({ streams }) => streams !== undefined,
  async run(inspection) {
    const { context, timeoutMs } = inspection;
    const streams = new Map((await listStreams(context, timeoutMs)).map((stream) => [stream.name, stream]));
    const stored = [...streams.values()].flatMap(({ name, groups }) =>
      groups.map(async ({ name: part, position, lag, lagMs, stopped, paused, error }): Promise<Finding> => {
        const dead = streams.get(`${name}/dead/${part}`);
        // The application may handle dead letters with a group of their own.
        const unhandled = Math.min(dead?.events ?? 0, ...(dead?.groups ?? []).map((group) => group.lag));
        const late = stopped === 0 && !paused && lagMs > LATE_MS ? lag : 0;
        return {
          name,
          part,
          state: `At position ${position.toLocaleString('en')}, ${tally({ behind: lag })}`,
          symptoms: [
            ...symptom('error', 'stuck', stopped, ['stopped partition'], error),
            ...symptom('error', 'dead-letters', unhandled, ['dead letter']),
            ...(lag > 0 && stopped === 0 && !paused ? await retries(inspection, `stream/${name}`, part) : []),
            ...symptom('warning', 'paused', paused ? lag : 0, ['event', 'waiting while paused']),
            ...symptom('warning', 'late', late, ['event', `waiting, the oldest ${LATE}`]),
          ],
        };
      }),
    );
    return [...(await Promise.all(stored)), ...(await refusedGroups(inspection))];
  },
};

import { listStreams } from '../stream/status.ts';
import { type Check, type Finding, LATE, LATE_MS, symptom, tally } from './check.ts';

export const streamsCheck: Check = {
  feature: 'stream',
  isSupported: ({ streams }) => streams !== undefined,
  async run({ context, timeoutMs }) {
    const streams = new Map((await listStreams(context, timeoutMs)).map((stream) => [stream.name, stream]));
    return [...streams.values()].flatMap(({ name, groups }) =>
      groups.map(({ name: part, position, lag, lagMs, stopped, paused, error }): Finding => {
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
            ...symptom('warning', 'paused', paused ? lag : 0, ['event', 'waiting while paused']),
            ...symptom('warning', 'late', late, ['event', `waiting, the oldest ${LATE}`]),
          ],
        };
      }),
    );
  },
};

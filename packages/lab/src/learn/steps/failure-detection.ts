import { PhiAccrualDetector, TimeoutDetector } from '@quorate/patterns/detection';
import type { InstantExperiment, Lane } from '../experiment.ts';
import { arrivals, type Detection, watch } from './models/heartbeats.ts';

/** The chart shows only the first of the ten minutes. */
const SHOWN_MS = 60_000;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

function laneOf(name: string, { mistakes }: Detection): Lane {
  const spans = mistakes.map(({ from, to }) => ({ from: from / 1000, to: to / 1000, look: 'bad' as const }));
  return { name, spans: spans.filter(({ from }) => from < SHOWN_MS / 1000) };
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A server sends a heartbeat, a short message that says it is alive, once a second. Sometimes the network is slow and a heartbeat arrives late. You cannot see inside the server. You can only notice that its heartbeats have stopped.',
  question: {
    text: 'You declare it dead after a timeout of 1.5 seconds. How often are you wrong in ten minutes?',
    answers: ['Never', 'Once or twice', 'Many times'],
  },
  controls: [
    {
      kind: 'range',
      label: 'Timeout',
      min: 1.1,
      max: 8,
      step: 0.1,
      start: 1.5,
      text: (value) => `${value.toFixed(1)} s`,
    },
  ],
  hint: 'Raise the timeout until there are no false alarms. What does that cost?',
  run(patience) {
    const heard = arrivals(1000);
    const yours = watch(new TimeoutDetector(patience! * 1000), heard);
    const learning = watch(new PhiAccrualDetector({ acceptablePauseMs: 1000 }), heard);
    const wrong = yours.mistakes.length;
    return {
      summary: `${wrong === 0 ? 'No false alarm' : wrong === 1 ? 'One false alarm' : `${wrong} false alarms`} in ten minutes. A real failure is detected after ${seconds(yours.noticedMs)}.`,
      figures: [
        [`${wrong}`, 'false alarms'],
        [seconds(yours.noticedMs), 'to detect a real failure'],
      ],
      answer: wrong === 0 ? 0 : wrong <= 2 ? 1 : 2,
      picture: {
        kind: 'lanes',
        until: SHOWN_MS / 1000,
        unit: 's',
        colours: [
          ['good', 'a heartbeat'],
          ['bad', 'a false alarm'],
        ],
        lanes: [
          {
            name: 'heartbeats',
            marks: heard.filter((ms) => ms < SHOWN_MS).map((ms) => ({ at: ms / 1000, look: 'good' })),
          },
          laneOf('your timeout', yours),
          laneOf('phi accrual detector', learning),
        ],
      },
    };
  },
  why: 'Silence cannot distinguish a dead server from a slow one. A short timeout causes false alarms, and a long one detects failures late. The phi accrual detector in the last row adapts to how late heartbeats usually are. It is wrong less often, but it can still be wrong.',
  sources: [
    { name: 'TimeoutDetector', path: 'packages/patterns/src/detection/timeout-detector.ts' },
    { name: 'PhiAccrualDetector', path: 'packages/patterns/src/detection/phi-accrual.ts' },
  ],
};

import { TimeoutDetector } from '@quorate/patterns/detection';
import type { InstantExperiment } from '../../experiment.ts';
import { arrivals, watch } from '../models/heartbeats.ts';

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Twenty nodes monitor each other: each sends regular heartbeats to all the others. A node that stays silent for longer than the timeout is declared dead. More frequent heartbeats allow a shorter timeout, but cost more messages.',
  controls: [
    {
      kind: 'range',
      label: 'Heartbeat interval',
      min: 0.1,
      max: 3,
      step: 0.1,
      start: 1,
      text: (value) => `${value.toFixed(1)} s`,
    },
    {
      kind: 'range',
      label: 'Timeout',
      min: 0.2,
      max: 10,
      step: 0.2,
      start: 2,
      text: (value) => `${value.toFixed(1)} s`,
    },
  ],
  hint: 'Try to detect a failure within two seconds, without false alarms. What prevents it?',
  run(everyS, timeoutS) {
    const { mistakes, noticedMs } = watch(new TimeoutDetector(timeoutS! * 1000), arrivals(everyS! * 1000));
    const messages = Math.round((MACHINES * (MACHINES - 1)) / everyS!);
    return {
      summary: `${mistakes.length} false alarms in ten minutes. A failure is detected after ${seconds(noticedMs)}, at a cost of ${messages} messages a second.`,
      figures: [
        [`${mistakes.length}`, 'false alarms in ten minutes, per pair'],
        [seconds(noticedMs), 'to detect a failure'],
        [messages.toLocaleString('en'), 'messages a second'],
      ],
      answer: 0,
      picture: {
        kind: 'lanes',
        until: 60,
        unit: 's',
        colours: [['bad', 'a false alarm']],
        lanes: [
          {
            name: 'declared dead',
            spans: mistakes
              .filter(({ from }) => from < 60_000)
              .map(({ from, to }) => ({ from: from / 1000, to: to / 1000, look: 'bad' })),
          },
        ],
      },
    };
  },
  why: 'Frequent heartbeats make up for lost ones, but not for a network that stalls for two seconds. Only a longer timeout helps there. A common choice is a timeout of several heartbeat intervals, and asking other nodes to probe a suspect before it is declared dead.',
  sources: [{ name: 'TimeoutDetector', path: 'packages/patterns/src/detection/timeout-detector.ts' }],
};

const MACHINES = 20;

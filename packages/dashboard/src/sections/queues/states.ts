import type { QueueJobInfo, QueueJobState } from '@quorate/engines';
import type { Tone } from '../../views.ts';

/** Counting takes time in proportion to the result. It stops here in the view of one queue. */
export const QUEUE_COUNT_MAX = 100_000;

interface StateInfo {
  readonly label: string;
  readonly tone: Tone;
  /** The heading of the list of these jobs. */
  readonly title: string;
  /** The time that matters most in this state. */
  readonly time: readonly [column: string, field: keyof QueueJobInfo & `${string}At`];
}

export const STATES: Readonly<Record<QueueJobState, StateInfo>> = {
  waiting: { label: 'Waiting', tone: 'neutral', title: 'Waiting jobs', time: ['Added', 'addedAt'] },
  delayed: { label: 'Delayed', tone: 'warning', title: 'Delayed jobs', time: ['Due', 'runAt'] },
  running: { label: 'Running', tone: 'good', title: 'Running jobs', time: ['Started', 'startedAt'] },
  completed: { label: 'Completed', tone: 'good', title: 'Completed jobs', time: ['Finished', 'finishedAt'] },
  dead: { label: 'Dead', tone: 'bad', title: 'Dead letters', time: ['Failed', 'finishedAt'] },
  cancelled: { label: 'Cancelled', tone: 'neutral', title: 'Cancelled jobs', time: ['Cancelled', 'finishedAt'] },
};

export const STATE_NAMES = Object.keys(STATES) as readonly QueueJobState[];

export const isFinished = (state: QueueJobState): state is 'completed' | 'dead' | 'cancelled' =>
  state === 'completed' || state === 'dead' || state === 'cancelled';

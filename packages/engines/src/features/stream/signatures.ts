/** The signatures of the public methods of streams. */

import { ANY, FILTER, INTERNAL, rejects, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { inSteps } from '../../runtime/validation/in-steps.ts';
import { STATS_OPTIONS } from '../stats/stats.ts';
import { Consumer } from './consuming/consumer.ts';
import type { StreamConsumer } from './consuming/stream-consumer.ts';
import { Stream } from './stream.ts';

const CONSUME = {
  from: true,
  concurrentMax: true,
  sizeMax: true,
  attemptsMax: true,
  whenPoisoned: true,
  retryDelayMs: true,
  runMaxMs: true,
  ttlMs: true,
  pollMs: true,
  signal: true,
} as const;
const READ = { after: true, key: FILTER, follow: true, signal: true } as const;
const BLOCKED = { partition: FILTER, position: FILTER } as const;

const CONSUMER: ExposedClass = exposedClass<StreamConsumer>(Consumer, 'consumer', {
  stop: rejects(),
  stopWhenCaughtUp: rejects(),
});

export const STREAM: ExposedClass = exposedClass<Stream>(
  Stream,
  'stream',
  {
    append: rejects(ANY, { tx: true, expectedVersion: true, whenUsed: true }),
    appendWithin: INTERNAL,
    consume: throws(ANY, ANY, CONSUME),
    consumeBatches: throws(ANY, ANY, CONSUME),
    read: throws(READ),
    inspect: throws(READ),
    browse: rejects({ key: FILTER, errorGroup: FILTER, from: true, reverse: true, limit: true }),
    seek: inSteps(rejects(ANY, ANY, { skipUnhandled: true })),
    seekPlan: rejects(ANY, ANY),
    groups: rejects(),
    status: rejects(),
    stats: rejects({ ...STATS_OPTIONS, group: FILTER }),
    blocked: rejects(ANY),
    redrive: inSteps(rejects(ANY, BLOCKED)),
    skip: inSteps(rejects(ANY, BLOCKED)),
    pause: rejects(ANY),
    resume: rejects(ANY),
    removeGroup: inSteps(rejects(ANY)),
    delete: inSteps(rejects()),
    deadLetters: throws(ANY),
  },
  CONSUMER,
);

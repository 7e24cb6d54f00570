/** The statistics of consumer groups. */
import { Meter } from '../../stats/meter.ts';
import type { BacklogProbe } from '../../stats/recorder.ts';
import { countAdded } from '../added-events.ts';
import { statusesOf } from '../status.ts';
import type { Log } from '../storage/log.ts';

const PREFIX = 'stream/';

/** Measures the lag of every group of the given streams, including groups without a running consumer. */
const measureLag: BacklogProbe = async (context, subjects) => {
  const names = subjects.map((subject) => subject.slice(PREFIX.length));
  return (await statusesOf(context, names)).flatMap(
    (status, at) => status?.groups.map(({ name, lag }) => [subjects[at]!, name, lag] as const) ?? [],
  );
};

/** @param group Null for the meter of the stream's producers. */
export const meterOfGroup = <Tx>(log: Log<Tx>, group: string | null): Meter | undefined =>
  Meter.of(log.context, `${PREFIX}${log.name}`, group, measureLag)?.countingWith((at) => countAdded(log, at));

/** Stores a history for tests and demonstrations, in the way in which workers would have. */
import type { Context } from '../../runtime/context.ts';
import { errorDetailsOf } from '../../runtime/errors/error-details.ts';
import { Merging } from './merging.ts';
import { newReportId, reportsOf } from './recorder.ts';
import { Series } from './series.ts';
import { encode, HOURS, keptFrom, MINUTES, minuteOf, REPORT_PREFIX, type Subject, startOf } from './storage.ts';
import type { StatsSample } from './types.ts';

export async function writeStats<Tx>(owner: Context<Tx>, samples: Iterable<StatsSample>): Promise<void> {
  const context = owner as Context<unknown>;
  await context.serverClock.refresh();
  const minutesFrom = keptFrom(MINUTES, context.serverClock.now());
  // A report for each archive keeps the reports small, and gives each its own groups of errors.
  const periods = new Map<number, Map<Subject, Series>>();
  for (const sample of samples) {
    const minute = minuteOf(sample.at.getTime());
    const first = startOf(minute, (minute < minutesFrom ? HOURS : MINUTES).archive);
    const all = periods.getOrInsertComputed(first, () => new Map());
    add(
      all.getOrInsertComputed(`${sample.kind}/${sample.name}`, () => new Series()),
      sample,
    );
  }
  const { records } = context.backend;
  for (const all of periods.values())
    for (const report of reportsOf(context, all))
      await records.put(REPORT_PREFIX + newReportId(context), encode(report), 0n);
  await new Merging(context, records).run(0);
}

function add(series: Series, sample: StatsSample): void {
  const { part, added = 0, completed = 0, backlog, waitsMs = [], runsMs = [], errors = [] } = sample;
  const atMs = sample.at.getTime();
  const tally = series.boundedTally(part ?? null, minuteOf(atMs));
  tally.added += added;
  tally.completed += completed;
  if (backlog !== undefined) tally.measured(backlog);
  for (const ms of waitsMs) tally.wait.add(ms);
  for (const ms of runsMs) tally.run.add(ms);
  for (const { error, retried = 0, failed = 0 } of errors) {
    const key = series.groupOf(errorDetailsOf(error), { atMs, part });
    tally.addErrors(key, { retried, failed, firstMs: atMs, lastMs: atMs });
  }
}

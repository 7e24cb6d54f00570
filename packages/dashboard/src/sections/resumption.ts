/** The dialog that resumes a schedule or a cron job, which may start something immediately. */
import type { Resumption } from '@quorate/engines/internal';
import { conflict } from '../section.ts';
import type { Fact, Params, Preview } from '../views.ts';
import { integerIn } from './inputs.ts';
import { counted, time } from './values.ts';

/** @param skipsOverlap Whether nothing starts while the previous run or job is unfinished. */
export function previewResumption(
  { count, isCapped, firstAt, nextAt }: Resumption,
  noun: 'run' | 'job',
  skipsOverlap: boolean = false,
): Preview {
  const many = `${isCapped ? 'Over ' : ''}${counted(count, noun)} start now, for the times that have passed`;
  const starts = count === 1 ? `A ${noun} starts now, for a time that has passed` : many;
  const facts: Fact[] = count === 0 ? [] : [[count === 1 ? 'Missed time' : 'First missed time', time(firstAt)]];
  return {
    message:
      count === 0
        ? 'Nothing starts now.'
        : `${starts}${skipsOverlap ? `, unless the previous ${noun} is unfinished` : ''}.`,
    facts: [...facts, ['Next time', time(nextAt)]],
    params: { starts: String(count) },
  };
}

/** Refuses if something would start although the dialog has said that nothing does. */
export function expectResumption(params: Params, { count }: Resumption): void {
  if (count > 0 && integerIn(params, 'starts') === 0)
    throw conflict(
      'A time has passed since the dialog opened, and resuming would now make up for it. Nothing was done.',
    );
}

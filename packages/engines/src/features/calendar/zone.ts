/**
 * Time zone arithmetic. A local time is represented as the UTC timestamp with the same clock reading.
 *
 * It uses `Intl` instead of `Temporal`, which some builds of Node.js 26 lack, such as conda-forge's.
 */
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';

const DAY_MS = 86_400_000;
/** Abbreviations are misleading: `BST` means Bangladesh, `AST` means Alaska, and `EST` has no daylight saving. */
const AMBIGUOUS = /^(?!UTC|UCT|GMT|[CEMW]ET|[HJ]ST)[a-z]{2}T$/i;

/** Accepts an ambiguous abbreviation with a warning, because a stored schedule must keep running. */
export function checkZone(timeZone: string, warnings: Warnings | undefined): void {
  const objection = objectionTo(timeZone);
  if (objection !== undefined) warnings?.emit('QUORATE_JOB', objection);
}

/** Refuses an ambiguous abbreviation in a schedule that the application declares now. */
export function checkNewZone(timeZone: string | undefined): void {
  const objection = AMBIGUOUS.test(`${timeZone}`) ? objectionTo(timeZone!) : undefined;
  if (objection !== undefined) throw invalid(objection);
}

/** Throws for an unknown zone. */
function objectionTo(timeZone: string): string | undefined {
  let resolved: string;
  try {
    resolved = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    throw invalid(`timeZone must be an IANA name such as 'Europe/Berlin', not ${shown(timeZone)}`);
  }
  if (!AMBIGUOUS.test(timeZone)) return undefined;
  return `timeZone ${timeZone} is ambiguous, and is interpreted as ${resolved}: use the name of a region, such as 'Europe/London'`;
}

export class Zone {
  readonly #format: Intl.DateTimeFormat;

  constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  }

  localOf(time: number): number {
    return time + this.#offsetMs(time);
  }

  /** If daylight saving skips this local time, returns the moment of that change. */
  skips(local: number): number | undefined {
    const [beforeMs, afterMs] = [this.#offsetMs(local - DAY_MS), this.#offsetMs(local + DAY_MS)];
    let [from, to] = [local - afterMs, local - beforeMs];
    if (from >= to || this.#offsetMs(from) !== beforeMs || this.#offsetMs(to) !== afterMs) return undefined;
    while (to - from > 1) {
      const middle = Math.floor((from + to) / 2);
      if (this.#offsetMs(middle) === beforeMs) from = middle;
      else to = middle;
    }
    return to;
  }

  /** The offset is formatted as `GMT-02:00`, or as `GMT` if it is zero. */
  #offsetMs(time: number): number {
    const name = this.#format.formatToParts(time).find(({ type }) => type === 'timeZoneName')!.value;
    const [, sign, ...parts] = /([+-])(\d+):(\d+)(?::(\d+))?/.exec(name) ?? [];
    const [hours = 0, minutes = 0, seconds = 0] = parts.map((part) => Number(part ?? 0));
    return (sign === '-' ? -1000 : 1000) * (hours * 3600 + minutes * 60 + seconds);
  }
}

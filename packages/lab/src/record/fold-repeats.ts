import type { LogLine } from './event-log.ts';

export interface Folded {
  /** The first of the identical events. */
  readonly sentence: LogLine;
  times: number;
}

/**
 * Collapses election and client events that repeat while nothing else happens, so that they do not push their cause out
 * of view.
 */
export function foldRepeats(lines: readonly LogLine[]): readonly Folded[] {
  const folded: Folded[] = [];
  const said = new Map<string, Folded>();
  for (const sentence of lines) {
    if (sentence.about !== 'election' && sentence.about !== 'clients') said.clear();
    const before = said.get(sentence.text);
    if (before !== undefined) {
      before.times += 1;
      continue;
    }
    const first = { sentence, times: 1 };
    said.set(sentence.text, first);
    folded.push(first);
  }
  return folded;
}

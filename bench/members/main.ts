/**
 * `npm run bench -- members`: measures failure detection time and false positives in simulated time. Detection times
 * are compared with memberlist's published formulas.
 */
import { type MembersFigures, MembersRun, type MembersRunOptions } from '@quorate/scenarios/store';
import { median } from '../core/report.ts';

export interface MembersBenchOptions {
  readonly sizes: readonly number[];
  /** The cluster size for the run in which some members pause repeatedly. */
  readonly busy: number;
  readonly deaths: number;
}

const PERIOD_MS = 1000;

export function benchMembers(options: MembersBenchOptions, print: (text: string) => void): number {
  const measure = (overrides: Partial<MembersRunOptions>): MembersFigures =>
    new MembersRun({ seed: '1', members: 0, deaths: 0, slow: 0, ...overrides }).run();
  print(
    '| members | convergence | first detection of a crash | memberlist’s formulas | last detection | traffic per member |',
  );
  print('|---|---|---|---|---|---|');
  for (const members of options.sizes) {
    const figures = measure({ members, deaths: options.deaths });
    const first = median(figures.detections.map(({ firstMs }) => firstMs));
    const spread = median(figures.detections.map(({ firstMs, allMs }) => allMs - firstMs));
    const sent = `${Math.round(figures.bytesPerSecond)} bytes/s, ${figures.packetsPerSecond.toFixed(1)} packets/s`;
    const formulas = published(members).map(seconds).join(' to ');
    const cells = [members, seconds(figures.togetherMs), seconds(first), formulas, `${seconds(spread)} later`, sent];
    print(`| ${cells.join(' | ')} |`);
  }
  const slow = Math.ceil(options.busy / 10);
  const { falseAlarms } = measure({ members: options.busy, slow });
  print(`\n${options.busy} members for five minutes, ${slow} of which pause repeatedly for 1 to 16 s.`);
  print(`Healthy members declared dead: ${falseAlarms.healthy} times.`);
  print(`Paused members declared dead: ${falseAlarms.slow} times, counted once per observer.`);
  return 0;
}

/**
 * Returns memberlist's expected detection time: the mean wait for the first probe, the probe itself and the suspicion
 * timeout. The timeout is shortest with all confirmations and longest with none.
 */
function published(members: number): readonly [least: number, most: number] {
  const leastMs = 4 * Math.max(1, Math.log10(members)) * PERIOD_MS;
  const probedMs = (Math.E / (Math.E - 1)) * PERIOD_MS + PERIOD_MS;
  return [probedMs + leastMs, probedMs + 6 * leastMs];
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

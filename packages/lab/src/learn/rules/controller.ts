import { computed, effect, type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { DEFAULT_LINK, type LabLink } from '../../link/lab-link.ts';
import { RULES, type RuleName } from '../../link/raft-rules.ts';
import type { Player } from '../../page/player.ts';
import { ViewState } from '../../page/view-state.ts';
import { countOf } from '../../parts/count-of.ts';
import type { LogLine } from '../../record/event-log.ts';
import { leaderAt } from '../cluster/cluster-experiment.ts';
import { playerFor } from '../cluster/shared-player.ts';
import type { Result } from '../experiment.ts';

/** How many seeds to try for a violation. One is not enough, because any code change alters what each seed does. */
const RUNS_MAX = 10;
/** How many events are shown before a violation. */
const TOLD_MAX = 12;

/** A plain description of each invariant's violation, keyed by the name of the check. */
const MEANINGS: Readonly<Record<string, string>> = {
  'election-safety': 'Two leaders were elected in one term',
  'log-matching': 'The logs of two nodes diverge',
  'leader-completeness': 'A new leader lacks committed entries',
  'committed-stays': 'A committed entry was lost',
  'commit-is-safe': 'A committed entry can still be overwritten',
  'state-machine-safety': 'Two nodes applied different entries',
  'durable-on-quorum': 'An entry was committed without a quorum storing it',
  durability: 'An acknowledged write was lost',
  'stale-read': 'A client read stale data',
  linearizability: 'The clients’ history is not linearizable',
  'no-crash': 'A node found its own state inconsistent and crashed',
};

/** Drives the experiment that disables one of Raft's safety rules and searches for a run that violates an invariant. */
export class RulesController {
  readonly player: Player;
  readonly viewState: ViewState = new ViewState();
  readonly rule: Signal<RuleName | undefined> = signal(undefined);
  readonly runs: Signal<number> = signal(0);
  readonly result: ReadonlySignal<Result | undefined> = computed(() => this.#read());

  constructor() {
    this.player = playerFor(DEFAULT_LINK);
  }

  /** Tries the next seed whenever a run ends without a violation. Returns a function that stops this. */
  open(): () => void {
    return effect(() => {
      void this.player.version.value;
      const { isOver, violations } = this.player.recording;
      const holds = isOver && violations.length === 0 && this.#link.rule?.isOut === true;
      if (holds && this.runs.peek() < RUNS_MAX) this.#next();
    });
  }

  disable(name: RuleName): void {
    this.rule.value = name;
    this.runs.value = 0;
    this.#next();
  }

  /** Repeats the run with the same seed and faults, but with the rule enabled. */
  enable(): void {
    const { rule } = this.#link;
    if (rule !== undefined) this.#run({ ...this.#link, rule: { ...rule, isOut: false } });
  }

  /** The URL of the current moment in the Raft simulation. */
  get address(): string {
    return `./${this.player.hash()}`;
  }

  /** Whether the selected rule is disabled. */
  get isOut(): boolean {
    return this.player.link.value.rule?.isOut === true;
  }

  get #link(): LabLink {
    return this.player.link.peek();
  }

  #next(): void {
    const name = this.rule.peek()!;
    const { seed, seconds } = RULES[name];
    const next = `${seed + this.runs.peek()}`;
    this.runs.value += 1;
    this.#run({ ...DEFAULT_LINK, seed: next, nodes: 3, seconds, rule: { name, isOut: true } });
  }

  #run(link: LabLink): void {
    this.player.open(link);
    this.player.seekToEnd();
  }

  #read(): Result | undefined {
    void this.player.version.value;
    const { isOver, broken, calls } = this.player.recording;
    const { rule } = this.player.link.value;
    if (rule === undefined || !isOver) return undefined;
    if (broken === undefined) {
      if (rule.isOut && this.runs.value < RUNS_MAX) return undefined;
      const runs = rule.isOut ? `${this.runs.value} runs` : 'The same run';
      return {
        summary: `${runs}, with ${calls.length} client responses checked.`,
        figures: [],
        answer: 0,
      };
    }
    const { check } = broken.violation;
    const after = `Found ${(broken.atMs / 1000).toFixed(1)} seconds into run ${this.runs.value}.`;
    return {
      summary: check === 'leader-completeness' ? `${this.#missing(broken.atMs)} ${after}` : after,
      figures: [],
      answer: check === 'liveness' ? 2 : 1,
    };
  }

  /** Describes how many committed entries the new leader lacks. */
  #missing(atMs: number): string {
    const { names, recording } = this.player;
    const leader = leaderAt(recording, names, atMs);
    if (leader === undefined) return '';
    const safe = Math.max(...names.map((name) => recording.nodeAt(name, atMs, names).seen?.commitIndex ?? 0));
    // Look 1 ms earlier, because at `atMs` the leader has already appended its own entry.
    const had = recording.nodeAt(leader, atMs - 1, names).seen?.lastIndex ?? 0;
    const vote = recording.messages.findLast(({ sent }) => sent.to === leader && sent.message.granted === true);
    return `${leader} was elected with the vote of ${vote?.sent.from}, and lacks ${countOf(safe - had, 'committed entry', 'committed entries')}.`;
  }

  /** The events that led to the violation, oldest first, without client events. */
  get events(): readonly LogLine[] {
    const { lines } = this.player;
    const end = lines.findIndex(({ about }) => about === 'verdict');
    return lines
      .slice(0, Math.max(0, end))
      .filter(({ about }) => about !== 'clients')
      .slice(-TOLD_MAX);
  }

  /** The outcome in a few words. */
  get headline(): string {
    const { broken } = this.player.recording;
    if (broken !== undefined) return meaningOf(broken.violation.check);
    return this.isOut ? 'No invariant was violated' : 'With the rule enabled, no invariant was violated';
  }
}

const meaningOf = (check: string): string => MEANINGS[check] ?? 'An invariant was violated';

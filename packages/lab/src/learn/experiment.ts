/** The parts of an experiment: its text, its controls, and a function that measures. One page renders them all. */

export interface Question {
  readonly text: string;
  /** Two to four answers. The measurement decides which is correct. */
  readonly answers: readonly string[];
}

/** A source file that the experiment runs. */
export interface Source {
  readonly name: string;
  /** Relative to the repository root. */
  readonly path: string;
}

export type Control =
  | {
      readonly kind: 'range';
      readonly label: string;
      readonly min: number;
      readonly max: number;
      readonly step: number;
      /** The initial value, which the question is about. */
      readonly start: number;
      text(value: number): string;
    }
  /** A choice's value is the index of the selected option. */
  | { readonly kind: 'choice'; readonly label: string; readonly options: readonly string[]; readonly start: number };

export type Look = 'good' | 'bad' | 'plain' | 'soft';

export interface Bar {
  readonly name: string;
  readonly amount: number;
  /** The label at the end of the bar. */
  readonly text: string;
  readonly look: Look;
}

export interface List {
  readonly name: string;
  readonly items: readonly string[];
  readonly look: Look;
}

export interface Lane {
  readonly name: string;
  readonly spans?: readonly { readonly from: number; readonly to: number; readonly look: Look }[];
  readonly marks?: readonly { readonly at: number; readonly look: Look }[];
}

/** A legend: the meaning of each colour. */
export type LegendItems = readonly (readonly [look: Look | 'vote', text: string])[];

export type Picture =
  | { readonly kind: 'bars'; readonly bars: readonly Bar[] }
  /** One dot per item, drawn group by group. */
  | {
      readonly kind: 'dots';
      readonly groups: readonly { readonly count: number; readonly look: Look; readonly text: string }[];
    }
  /** Ordered lists, side by side. */
  | { readonly kind: 'lists'; readonly lists: readonly List[] }
  /** Timelines, from left to right. */
  | {
      readonly kind: 'lanes';
      readonly until: number;
      readonly unit: string;
      readonly lanes: readonly Lane[];
      readonly colours: LegendItems;
    };

export interface Result {
  /** The measurement in a sentence or two. Screen readers announce it when it changes. */
  readonly summary: string;
  /** The key numbers, with their labels. */
  readonly figures: readonly (readonly [value: string, what: string])[];
  /** The index of the correct answer for this measurement, or 0 if there is no question. */
  readonly answer: number;
}

export interface ExperimentText {
  /** The setting, written for a beginner. At most 65 words. */
  readonly situation: string;
  /** Absent for a trade-off, which only has controls to explore. */
  readonly question?: Question;
  /** What to try next with the controls. */
  readonly hint: string;
  readonly why: string;
  readonly sources: readonly Source[];
}

/** An experiment that is computed synchronously on the page, without a worker. */
export interface InstantExperiment extends ExperimentText {
  readonly kind: 'trial';
  readonly controls: readonly Control[];
  run(...values: readonly number[]): Result & { readonly picture: Picture };
}

/**
 * What the dashboard's server sends to its page. The server describes each view as data, and the page renders
 * every string in it as text. See docs/decisions/0024-dashboard-views.md.
 */

/** The parameters of a view or an action. */
export type Params = Readonly<Record<string, string>>;

export type Tone = 'good' | 'warning' | 'bad' | 'neutral';

/** A link to another view. It stays in the same section unless it has the parameter `section`. */
export interface Link {
  readonly kind: 'link';
  readonly text: string;
  readonly to: Params;
  readonly isCode?: boolean;
}

export interface Badge {
  readonly kind: 'badge';
  readonly text: string;
  readonly tone: Tone;
  /** Makes it a link. */
  readonly to?: Params;
}

/** An input of a dialog or a filter. */
export interface Field {
  readonly name: string;
  readonly label: string;
  readonly value?: string | undefined;
  readonly isRequired?: boolean;
  /** The page turns what is typed, such as `16:40` or `1h`, into a time with the offset of the browser's zone. */
  readonly isTime?: boolean;
  /** For a filter: why its current value is invalid. */
  readonly error?: string | undefined;
  /** Makes it a list to choose from. */
  readonly options?: readonly { readonly value: string; readonly label: string }[];
}

export type Fact = readonly [label: string, value: Value];

/** A button that runs one of the section's actions. */
export interface Action {
  readonly label: string;
  readonly name: string;
  /** The target, and in `seen` the state in which the view has shown it. */
  readonly params: Params;
  /** A question that the user must confirm first. */
  readonly confirm?: string;
  /** What the action affects, shown below the question. */
  readonly facts?: readonly Fact[];
  /** What the user enters is added to `params`. */
  readonly fields?: readonly Field[];
  /** The dialog asks the server for a {@link Preview} of the input, and shows it before the user can confirm. */
  readonly hasPreview?: boolean;
  /** The view to open afterwards, if the action removes what the current one shows. */
  readonly goTo?: Params;
}

/** What an action would do. */
export interface Preview {
  readonly message: string;
  /** Set if the action loses something. */
  readonly isWarning?: boolean;
  /** Shown below the message. */
  readonly facts?: readonly Fact[];
  /** Added to the parameters of the action, so that it does exactly this. */
  readonly params?: Params;
}

/** Text that a table shows on one line, and in full on a click. */
export interface Excerpt {
  readonly kind: 'code' | 'error';
  readonly text: string;
  /** Set if `text` is only the beginning. The page then requests the rest by this value. */
  readonly digest?: string;
}

export interface Count {
  readonly kind: 'count';
  readonly count: number;
  /** Set if counting stopped at `count`. */
  readonly isCapped?: boolean;
  /** Applies unless the count is 0. */
  readonly tone?: Tone;
}

/** A value in a table or a list of facts. Null is shown as a dash. */
export type Value =
  | string
  | null
  | Link
  | Badge
  | Count
  /** Tables show a time relative to now, unless it `isExact`. */
  | { readonly kind: 'time'; readonly atMs: number; readonly isExact?: boolean }
  /** A bar of a timeline. Its ends are fractions of the whole. */
  | { readonly kind: 'span'; readonly from: number; readonly to: number; readonly tone: Tone }
  | { readonly kind: 'duration'; readonly ms: number }
  | Excerpt
  | { readonly kind: 'group'; readonly values: readonly Value[] };

/** A tile with one figure. With `to`, it is a link. */
export interface Stat {
  readonly label: string;
  readonly value: Value;
  readonly to?: Params;
  readonly isSelected?: boolean;
}

export interface Series {
  readonly label: string;
  readonly tone: Tone;
  /** One value for each interval. Null where nothing was measured. */
  readonly points: readonly (number | null)[];
  /** Its value for the whole period. */
  readonly overall: number | null;
  readonly style?: 'area' | 'dashed';
}

export interface Chart {
  readonly title: string;
  readonly caption: string;
  /** Durations are in milliseconds. */
  readonly unit: 'count' | 'duration';
  /** Whether its values add up during an interval, so that the last one is too low. */
  readonly isSum?: boolean;
  readonly series: readonly Series[];
}

/** The statistics of a period, as charts over the same intervals and as tables. The last interval has not ended. */
export interface History {
  readonly kind: 'history';
  readonly title: string;
  /** Leads from the history of a part back to that of the whole. */
  readonly back?: Link | undefined;
  readonly periods: readonly { readonly label: string; readonly to: Params; readonly isSelected: boolean }[];
  readonly startMs: number;
  readonly intervalMs: number;
  /** Empty if nothing was recorded. */
  readonly charts: readonly Chart[];
  readonly tables: readonly Table[];
}

export interface Row {
  /** Unique in its table. */
  readonly id: string;
  /** The state in which the row shows its subject. Only a row with one can be selected, and the action gets it. */
  readonly seen?: string;
  /** The level of the row in a tree, from 0. */
  readonly depth?: number;
  readonly cells: readonly Value[];
  readonly actions?: readonly Action[];
}

export interface Table {
  readonly kind: 'table';
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly Row[];
  /** Whether the cells make sense without their headings, which rows on several lines then leave out. */
  readonly isSummary?: boolean;
  /** Shown instead of a table without rows. */
  readonly empty: { readonly title: string; readonly hint?: string };
  /** The label of a search box, which sets the parameter `search`. */
  readonly search?: string | undefined;
  /** Says which part of the data the rows cover. */
  readonly note?: string | undefined;
  /** Set if the rows are the matches in only a part of the data. The page continues with `next` until it has some. */
  readonly isPartial?: boolean;
  /** Inputs that each set the parameter of their name. */
  readonly filters?: readonly Field[] | undefined;
  /** The parameter that selects the page, if the table has pages. */
  readonly pageParam?: string | undefined;
  /** Its value for the following page. */
  readonly next?: string | undefined;
  /** Its value for the preceding page. For lists that can only be read forwards, the browser remembers it. */
  readonly previous?: string | undefined;
  readonly actions?: readonly Action[];
  /** Gives the rows checkboxes. These actions get the `id` and `seen` of each checked row in `rows`, as JSON. */
  readonly selectionActions?: readonly Action[];
  /** The orders in which the rows can be shown. Each sets the parameter `sort`, and the first is the default. */
  readonly sorts?: readonly { readonly id: string; readonly label: string }[] | undefined;
}

/** Text that may grow, in a box that scrolls. */
export interface Output {
  readonly kind: 'output';
  readonly title: string;
  readonly text: string;
  /** Whether the box shows the end of the text until the user scrolls away from it. */
  readonly follows: boolean;
  readonly links: readonly Link[];
}

export type Block =
  | Table
  | Output
  | { readonly kind: 'stats'; readonly stats: readonly Stat[] }
  | History
  | { readonly kind: 'facts'; readonly facts: readonly Fact[] }
  | { readonly kind: 'text'; readonly title: string; readonly text: string; readonly tone?: Tone }
  | { readonly kind: 'notice'; readonly text: string; readonly tone: Tone; readonly links?: readonly Link[] };

export interface View {
  readonly title: string;
  /** Links to the views that contain this one, outermost first. */
  readonly trail?: readonly Link[];
  readonly badges?: readonly Badge[];
  readonly actions?: readonly Action[];
  readonly blocks: readonly Block[];
  /** Whether the view changes quickly and is cheap to read, so that the page should refresh it more often. */
  readonly isLive?: boolean;
}

/** What the page needs before it can show a view. */
export interface Session {
  readonly title: string;
  /** The name of the backend, such as `postgres`. */
  readonly backend: string;
  readonly isReadOnly: boolean;
  /** Set if the backend is a Quorate cluster: whether one of its nodes serves the page, or a client of it. */
  readonly cluster?: 'node' | 'client' | undefined;
  readonly sections: readonly { readonly id: string; readonly title: string }[];
}

/** The body of a response with an error status. */
export interface Failure {
  readonly message: string;
  /** The name of the field whose input is invalid. */
  readonly field?: string | undefined;
  /** Set if an action may have taken effect. */
  readonly isOutcomeUnknown?: boolean;
}

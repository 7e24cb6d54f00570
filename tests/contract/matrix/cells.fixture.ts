/** The types of the matrix, and the rows that most methods start from. */
import type { Capability, Coordinator, Outbox, RateLimiter, Within } from '@quorate/engines';
import type { CheckName } from '../features.fixture.ts';
import type { Trial } from '../trial.fixture.ts';

/** The columns. docs/internals/runtime.md states each rule. */
export const RULES = [
  'arguments',
  'identity',
  'order',
  'declarations',
  'namespaces',
  'values',
  'callbacks',
  'outcomes',
  'memory',
] as const;
export type Rule = (typeof RULES)[number];

/** A check that runs on every backend. */
export interface Check {
  readonly capability?: Capability | undefined;
  /** Only SQLite has synchronous transactions. */
  readonly isSynchronous?: boolean;
  run(trial: Trial): Promise<void>;
}

/** A test outside the matrix. The matrix fails if it no longer exists. */
export type Reference =
  | { readonly file: string; readonly title: string }
  | { readonly feature: string; readonly check: CheckName }
  | { readonly carrier: string };

/** What tests the rule for a method, or why the rule does not apply. */
export type Cell = string | Check | Reference | readonly (Check | Reference)[];

/** Objects on `memory()` and on SQLite, for the calls that placeholders cannot make. */
export interface Tools {
  readonly shared: Coordinator;
  readonly outbox: Outbox;
  readonly limit: RateLimiter;
  within(use: (within: Within<unknown>, outbox: Outbox<unknown>) => void): Promise<void>;
}

/** The checks of the column `arguments` follow from a method's declaration. These are the exceptions. */
export interface ArgumentsCell {
  /** Whether it reads or changes many things, so that every option is a filter unless it is known to be none. */
  readonly selects?: boolean;
  /** Its optional parameters and filters for which undefined is the same as omitting them, with the reason. */
  readonly mayBeUndefined?: Readonly<Record<string, string>>;
  /** Calls it with these options, where placeholders cannot stand for the other arguments. */
  readonly call?: (options: never, tools: Tools) => unknown;
  /** Takes the place of the derived checks. */
  readonly instead?: Cell;
}

export type Row = { readonly arguments: ArgumentsCell } & Readonly<Record<Exclude<Rule, 'arguments'>, Cell>>;
export type Rows = Readonly<Record<string, Row>>;

export const testedIn = (file: string, title: string): Reference => ({ file, title });
/** A check of the contract suite for a feature of features.fixture.ts. */
export const inContract = (feature: string, check: CheckName): Reference => ({ feature, check });
/** The checks of the options `context` and `around` for a feature. */
export const wrapped = (feature: string): Reference[] => [
  inContract(feature, 'around'),
  inContract(feature, 'aroundFails'),
];
/** The round trips of a carrier of values.fixture.ts. */
export const carriedBy = (carrier: string): Reference => ({ carrier });

/** A method that sends no request of its own. */
export const LOCAL: Row = {
  arguments: {},
  identity: 'It takes no id that promises "once".',
  order: 'It neither adds, settles nor lists work with an ordered key.',
  declarations: 'It declares no function or limit under a name.',
  namespaces: 'It sends no request, or only for the object that it belongs to.',
  values: 'It stores no value of the application.',
  callbacks: 'It calls no codec, schema or listener.',
  outcomes: 'It stores nothing.',
  memory: 'It keeps nothing once it has returned.',
};

/** A method that ends something in this process, and releases what that holds. */
export const ENDS: Row = {
  ...LOCAL,
  outcomes: 'What it cannot release expires, so it has the same effect either way.',
};

const FORM_FIELDS = ['state', 'since', 'until', 'finishedSince', 'finishedUntil'].map((name) => [
  name,
  'A filter form sends it empty, and the listing then shows more.',
]);

/** A method that reads, and changes nothing. */
export const READS: Row = {
  ...LOCAL,
  arguments: { selects: true, mayBeUndefined: Object.fromEntries(FORM_FIELDS) },
  callbacks: 'It changes nothing, so a failing codec cannot lead to a verdict on the data.',
};

/** Gives several methods of one owner the same row. */
export const each = (owner: string, methods: string, row: Row): Rows =>
  Object.fromEntries(methods.split(' ').map((method) => [`${owner}.${method}`, row]));

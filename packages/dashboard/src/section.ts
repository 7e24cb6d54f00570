import type { Coordinator } from '@quorate/engines';
import type { Params, Preview, Value, View } from './views.ts';

export type Shared = Coordinator<never>;

/** One feature's page in the dashboard. To add one, list it in `sections/all.ts`. */
export interface Section {
  /** Its name in URLs. */
  readonly id: string;
  readonly title: string;
  /** Whether the backend has the feature. Default true. */
  isSupported?(shared: Shared): boolean;
  /** Describes the view that the parameters select. It must not change anything. */
  view(shared: Shared, params: Params): Promise<View>;
  /** By the name that its buttons have. */
  readonly actions?: Readonly<Record<string, SectionAction>>;
  /** Looks up an id, a key or a tag for the search box. It must not take longer as the data grows. */
  find?(shared: Shared, term: string): Promise<Matches>;
  /** Tells the user what `find` compares, and what the pages list although it does not. */
  readonly searches?: { readonly covered?: string; readonly omitted?: string };
}

/** What a button applies to: one item, the checked rows of a table, or all items of a list. */
export type ActionForm = 'one' | 'selection' | 'list';

/** Something that an operator can do. The browser test of all actions performs it in each of its forms. */
export interface SectionAction {
  /** Default: only `one`. */
  readonly forms?: readonly ActionForm[];
  /** Describes what `run` would do. It must not change anything. */
  preview?(shared: Shared, params: Params): Promise<Preview>;
  /** Returns a sentence about its effect, and throws if it had none. */
  run(shared: Shared, params: Params): Promise<string>;
}

export const ALL_FORMS: readonly ActionForm[] = ['one', 'selection', 'list'];

/** @param item The parameter that names one item. */
export function formOf(params: Params, item: string): ActionForm {
  if (params[item] !== undefined) return 'one';
  return params['rows'] === undefined ? 'list' : 'selection';
}

/** A page, as far as the search box is concerned. */
export type Searchable = Pick<Section, 'id' | 'title' | 'find' | 'searches'>;

/** Something that the search box has found. */
export interface Match {
  /** Such as `Run`. */
  readonly type: string;
  readonly name: string;
  /** Its view in the section. */
  readonly to: Params;
  /** The queue, workflow or stream that it belongs to. */
  readonly within?: string;
  readonly state?: Value;
  readonly at?: Date | undefined;
  readonly detail?: Value;
}

export interface Matches {
  readonly matches: readonly Match[];
  /** Links to the matches that are not listed, and to places that were not searched completely. */
  readonly more?: readonly { readonly text: string; readonly to: Params }[];
}

/** A request that the dashboard refuses. It has had no effect. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Invalid input, which the page explains beside its field. */
export class InputError extends HttpError {
  /** The name of the field. */
  readonly field: string;

  constructor(field: string, message: string) {
    super(400, message);
    this.field = field;
  }
}

/** The error for an action whose target has changed since the page showed it. */
export const conflict = (message: string): HttpError => new HttpError(409, message);

export const notFound = (message: string): HttpError => new HttpError(404, message);

/** Says why a request has failed. Its message may hold credentials, which only the reply to a whole view removes. */
export const failureOf = (error: unknown): string =>
  [Object(error).reason, Object(error).code].includes('permission-denied') ? 'permission denied' : 'the request failed';

export function required(params: Params, name: string): string {
  const value = params[name];
  if (value === undefined) throw new HttpError(400, `The parameter ${name} is missing.`);
  return value;
}

/** Refuses an action unless its target is in the state that the parameter `seen` names. */
export function expectSeen(params: Params, current: string | undefined, subject: string): void {
  if (required(params, 'seen') !== current) throw changedSince(subject, current !== undefined);
}

export const changedSince = (subject: string, exists: boolean): HttpError =>
  conflict(`${subject} ${exists ? 'has changed since the page showed it' : 'no longer exists'}, so nothing was done.`);

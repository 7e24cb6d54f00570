import { type Context, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Action, Excerpt, Params } from '../../views.ts';
import type { Route } from './route.ts';

/** What the parts of a view need to know about the page around them. */
export interface Scope {
  readonly route: Route;
  /** The URL fragment of the view on screen, which is the previous one while that of `route` loads. */
  readonly shownHash: string | undefined;
  readonly isReadOnly: boolean;
  /** Whether an action is in flight, or the view on screen is from before the last one. */
  readonly isBusy: boolean;
  /** How many actions have succeeded. Each ends the selection of a table. */
  readonly successes: number;
  /** Returns the URL of another view of this section. */
  hrefOf(params: Params): string;
  /** Runs an action, after confirmation if it asks for one. */
  start(action: Action, input?: Params): void;
  /** Shows the whole text of an excerpt. */
  expand(excerpt: Excerpt): void;
}

export const ScopeContext: Context<Scope | undefined> = createContext<Scope | undefined>(undefined);

export const useScope = (): Scope => useContext(ScopeContext)!;

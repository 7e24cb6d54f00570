import { type Context, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Action, Params } from '../../views.ts';
import type { Route } from './route.ts';

/** What the parts of a view need to know about the page around them. */
export interface Scope {
  readonly route: Route;
  readonly isReadOnly: boolean;
  /** Whether an action is in flight. */
  readonly isBusy: boolean;
  /** Returns the URL of another view of this section. */
  hrefOf(params: Params): string;
  /** Runs an action, after confirmation if it asks for one. */
  start(action: Action): void;
}

export const ScopeContext: Context<Scope | undefined> = createContext<Scope | undefined>(undefined);

export const useScope = (): Scope => useContext(ScopeContext)!;

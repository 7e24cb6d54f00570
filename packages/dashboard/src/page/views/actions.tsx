import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect } from 'preact/hooks';
import type { Action, Params } from '../../views.ts';
import { type RequestError, runAction } from '../requests.ts';
import { ActionDialog, type Refusal } from './action-dialog.tsx';
import { isRepeatedClick } from './modal.tsx';
import { formatRoute, type Route } from './route.ts';
import { useScope } from './scope.ts';

/** How long the report of a success stays. That of a failure stays until it is dismissed. */
const DONE_MS = 6000;

type Report = { readonly kind: 'idle' | 'running' } | { readonly kind: 'done' | 'failed'; readonly message: string };

export interface Actions {
  start(action: Action, input?: Params): void;
  readonly isBusy: boolean;
  readonly successes: number;
  /** The confirmation dialog and the report of the last action. */
  readonly feedback: JSX.Element;
}

/** Runs one action at a time, and calls `onSettled` after each. */
export function useActions(route: Route, onSettled: () => void): Actions {
  const { section } = route;
  const report = useSignal<Report>({ kind: 'idle' });
  /** The action as it was when its dialog opened, so that later refreshes do not change what is confirmed. */
  const asked = useSignal<{ readonly action: Action; readonly input: Params } | undefined>(undefined);
  const successes = useSignal(0);
  const state = report.value;
  const dismiss = (): void => {
    report.value = { kind: 'idle' };
  };
  const close = (): void => {
    asked.value = undefined;
  };
  // A dialog belongs to the view that opened it.
  useLayoutEffect(close, [formatRoute(route)]);
  /** Returns the failure if a dialog is there to show it. */
  const run = async (action: Action, input: Params): Promise<Refusal | undefined> => {
    if (report.peek().kind === 'running') return undefined;
    const { hash } = location;
    report.value = { kind: 'running' };
    try {
      report.value = { kind: 'done', message: await runAction(section, action, input) };
      successes.value++;
      close();
      if (action.goTo !== undefined && location.hash === hash)
        location.hash = formatRoute({ section, params: action.goTo });
      return undefined;
    } catch (error) {
      const { field, isConflict } = error as RequestError;
      const message = describeFailure(error as RequestError);
      report.value = asked.peek()?.action === action ? { kind: 'idle' } : { kind: 'failed', message };
      return { message, field, isConflict };
    } finally {
      onSettled();
    }
  };
  useEffect(() => {
    const timer = state.kind === 'done' ? setTimeout(dismiss, DONE_MS) : undefined;
    return () => clearTimeout(timer);
  }, [state]);
  const open = asked.value;
  return {
    start(action, input = {}) {
      if (action.confirm === undefined) void run(action, input);
      else asked.value = { action, input };
    },
    isBusy: state.kind === 'running',
    successes: successes.value,
    feedback: (
      <>
        {open !== undefined && (
          <ActionDialog
            action={open.action}
            input={open.input}
            isRunning={state.kind === 'running'}
            run={(entered) => run(open.action, entered)}
            onClose={close}
          />
        )}
        <div class="toast" role="status">
          {state.kind === 'running' && <p class="notice neutral">Working…</p>}
          {state.kind === 'done' && <p class="notice good">{state.message}</p>}
          {state.kind === 'failed' && (
            <div class="notice bad">
              <p>{state.message}</p>
              <button type="button" onClick={dismiss}>
                Dismiss
              </button>
            </div>
          )}
        </div>
      </>
    ),
  };
}

const describeFailure = ({ message, isOutcomeUnknown }: RequestError): string =>
  isOutcomeUnknown ? `The action may have taken effect, so check before you repeat it. ${message}` : message;

interface ButtonsProps {
  readonly actions: readonly Action[];
  readonly input?: Params | undefined;
}

export function ActionButtons({ actions, input }: ButtonsProps): JSX.Element | null {
  const { isReadOnly, isBusy, start } = useScope();
  if (isReadOnly || actions.length === 0) return null;
  return (
    <div class="actions">
      {actions.map((action, position) => (
        // A disabled button would lose the keyboard focus.
        <button
          key={position}
          type="button"
          aria-disabled={isBusy}
          onClick={(event) => isBusy || isRepeatedClick(event) || start(action, input)}
          onKeyDown={(event) => event.key === 'Enter' && event.repeat && event.preventDefault()}
        >
          {action.label}
        </button>
      ))}
    </div>
  );
}

import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { Action } from '../../views.ts';
import { type RequestError, runAction } from '../requests.ts';
import { formatRoute } from './route.ts';
import { useScope } from './scope.ts';

/** How long the report of a success stays. That of a failure stays until it is dismissed. */
const DONE_MS = 6000;

type ActionState =
  | { readonly kind: 'idle' | 'running' }
  | { readonly kind: 'confirming'; readonly action: Action }
  | { readonly kind: 'done' | 'failed'; readonly message: string };

export interface Actions {
  start(action: Action): void;
  readonly isBusy: boolean;
  /** The confirmation dialog and the report of the last action. */
  readonly feedback: JSX.Element;
}

/** Runs one action at a time, and calls `onSettled` after each. */
export function useActions(section: string, onSettled: () => void): Actions {
  const current = useSignal<ActionState>({ kind: 'idle' });
  const state = current.value;
  const dismiss = (): void => {
    current.value = { kind: 'idle' };
  };
  const run = async (action: Action): Promise<void> => {
    current.value = { kind: 'running' };
    current.value = await runAction(section, action).then(
      (message) => ({ kind: 'done', message }),
      (error: RequestError) => ({ kind: 'failed', message: describeFailure(error) }),
    );
    if (action.goTo !== undefined && current.value.kind === 'done')
      location.hash = formatRoute({ section, params: action.goTo });
    onSettled();
  };
  useEffect(() => {
    const timer = state.kind === 'done' ? setTimeout(dismiss, DONE_MS) : undefined;
    return () => clearTimeout(timer);
  }, [state]);
  return {
    start(action) {
      if (action.confirm === undefined) void run(action);
      else current.value = { kind: 'confirming', action };
    },
    isBusy: state.kind === 'running',
    feedback: (
      <>
        {state.kind === 'confirming' && (
          <Confirmation action={state.action} onClose={(confirmed) => (confirmed ? void run(confirmed) : dismiss())} />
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

/** `onClose` gets the action with the values of its fields, unless the user has gone back. */
function Confirmation({
  action,
  onClose,
}: {
  readonly action: Action;
  onClose(confirmed?: Action): void;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const inputs = (): HTMLInputElement[] => [...dialog.current!.querySelectorAll('input')];
  const filled = (): Action => ({
    ...action,
    params: { ...action.params, ...Object.fromEntries(inputs().map(({ name, value }) => [name, value])) },
  });
  const confirm = (): void => {
    if (inputs().every((input) => input.reportValidity())) dialog.current?.close('yes');
  };
  return (
    <dialog
      ref={dialog}
      aria-labelledby="question"
      onClose={() => onClose(dialog.current?.returnValue === 'yes' ? filled() : undefined)}
    >
      <p id="question">{action.confirm}</p>
      {action.fields?.map(({ name, label, value, isRequired = false }) => (
        <label key={name}>
          {label}
          <input name={name} defaultValue={value} required={isRequired} autocomplete="off" spellcheck={false} />
        </label>
      ))}
      <div class="actions">
        <button type="button" onClick={() => dialog.current?.close()}>
          Go back
        </button>
        <button type="button" class="danger" onClick={confirm}>
          {action.label}
        </button>
      </div>
    </dialog>
  );
}

export function ActionButtons({ actions }: { readonly actions: readonly Action[] }): JSX.Element | null {
  const { isReadOnly, isBusy, start } = useScope();
  if (isReadOnly || actions.length === 0) return null;
  return (
    <div class="actions">
      {actions.map((action, position) => (
        // A disabled button would lose the keyboard focus.
        <button key={position} type="button" aria-disabled={isBusy} onClick={() => isBusy || start(action)}>
          {action.label}
        </button>
      ))}
    </div>
  );
}

import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { describeWriteFailure } from './calls/calls.ts';
import { Alert } from './form.tsx';

interface Props {
  readonly isConfirming: Signal<boolean>;
  /** Label of the button that opens the confirmation. */
  readonly title: string;
  /** Describes the consequences of the action. */
  readonly what: string;
  /** Label of the button that confirms. */
  readonly yes: string;
  /** Why the action is unavailable now. Disables the confirm button. */
  readonly refused?: string | undefined;
  /** Performs the action. A rejection is shown to the user. */
  readonly act: () => Promise<void>;
}

/** A button that explains its action and asks for confirmation before it runs. */
export function ConfirmButton({ isConfirming, title, what, yes, refused, act }: Props): JSX.Element {
  const problem = useSignal<string | undefined>(undefined);
  const isBusy = useSignal(false);
  const confirm = async (): Promise<void> => {
    isBusy.value = true;
    problem.value = undefined;
    try {
      await act();
      isConfirming.value = false;
    } catch (error) {
      problem.value = describeWriteFailure(error as Error);
    }
    isBusy.value = false;
  };
  const question = useRef<HTMLFieldSetElement>(null);
  const opener = useRef<HTMLButtonElement>(null);
  const isOpen = isConfirming.value;
  const wasOpen = useRef(false);
  // For keyboard users, move the focus into the confirmation when it opens, and back to the button when it closes.
  useLayoutEffect(() => {
    if (isOpen) question.current?.focus();
    else if (wasOpen.current) opener.current?.focus();
    wasOpen.current = isOpen;
  }, [isOpen]);
  if (!isOpen) {
    return (
      <button
        ref={opener}
        type="button"
        onClick={() => {
          problem.value = undefined;
          isConfirming.value = true;
        }}
      >
        {title}
      </button>
    );
  }
  return (
    <fieldset ref={question} tabindex={-1}>
      <legend>{what}</legend>
      {refused !== undefined && <p class="trouble">{refused}</p>}
      <button
        type="button"
        class="danger"
        disabled={isBusy.value || refused !== undefined}
        onClick={() => void confirm()}
      >
        {isBusy.value ? 'Working…' : yes}
      </button>
      <button
        type="button"
        onClick={() => {
          isConfirming.value = false;
        }}
      >
        Cancel
      </button>
      <Alert text={problem.value} />
    </fieldset>
  );
}

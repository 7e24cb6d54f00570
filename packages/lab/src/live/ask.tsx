import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { failureOf } from './calls/calls.ts';

interface Props {
  readonly isAsked: Signal<boolean>;
  /** On the button that asks. */
  readonly title: string;
  /** What will happen. */
  readonly what: string;
  /** On the button that does it. */
  readonly yes: string;
  /** Why it cannot be done now. */
  readonly refused?: string | undefined;
  /** Rejects with why it was not done. */
  readonly act: () => Promise<void>;
}

/** A change that says what it will do before it does it. */
export function Ask({ isAsked, title, what, yes, refused, act }: Props): JSX.Element {
  const problem = useSignal<string | undefined>(undefined);
  const isBusy = useSignal(false);
  const confirm = async (): Promise<void> => {
    isBusy.value = true;
    problem.value = undefined;
    try {
      await act();
      isAsked.value = false;
    } catch (error) {
      problem.value = failureOf(error as Error);
    }
    isBusy.value = false;
  };
  const question = useRef<HTMLFieldSetElement>(null);
  const opener = useRef<HTMLButtonElement>(null);
  const isOpen = isAsked.value;
  const wasOpen = useRef(false);
  // Whoever uses the keyboard goes on where the question appeared, and afterwards where it came from.
  useEffect(() => {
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
          isAsked.value = true;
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
        {isBusy.value ? 'Wait…' : yes}
      </button>
      <button
        type="button"
        onClick={() => {
          isAsked.value = false;
        }}
      >
        Cancel
      </button>
      {problem.value !== undefined && (
        <p class="trouble" role="alert">
          {problem.value}
        </p>
      )}
    </fieldset>
  );
}

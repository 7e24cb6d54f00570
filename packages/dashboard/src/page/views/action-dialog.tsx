import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import type { Action, Params, Preview } from '../../views.ts';
import { fetchPreview, type RequestError } from '../requests.ts';
import { FieldInput, initialValues, submittedValues } from './fields.tsx';
import { isRepeatedClick, Modal } from './modal.tsx';
import { useScope } from './scope.ts';
import { FactsView } from './value-view.tsx';

/** How long typing must pause before the preview is requested. */
const TYPING_MS = 250;

export type Refusal = Pick<RequestError, 'message' | 'field' | 'isConflict'>;

interface Props {
  readonly action: Action;
  /** The checked rows, if the action is on a selection. */
  readonly input: Params;
  readonly isRunning: boolean;
  /** Resolves with the failure if the action has failed. */
  run(entered: Params): Promise<Refusal | undefined>;
  onClose(): void;
}

/** Shows the effect of an action before it runs, and stays open with its input if it fails. */
export function ActionDialog({ action, input, isRunning, run, onClose }: Props): JSX.Element {
  const { route } = useScope();
  const { confirm = '', facts = [], fields = [], hasPreview = false } = action;
  const initial = useMemo(() => initialValues(fields), []);
  const values = useSignal(initial);
  const failure = useSignal<Refusal | undefined>(undefined);
  const preview = useSignal<(Preview & { readonly of: Params }) | undefined>(undefined);
  const entered = values.value;
  const submitted = (): Params => ({ ...input, ...submittedValues(fields, entered) });
  useEffect(() => {
    failure.value = undefined;
    if (!hasPreview || fields.some(({ name, isRequired }) => isRequired === true && entered[name] === '')) return;
    const read = async (): Promise<void> => {
      try {
        const found = await fetchPreview(route.section, action, submitted());
        if (values.peek() === entered) preview.value = { ...found, of: entered };
      } catch (error) {
        if (values.peek() === entered) failure.value = error as RequestError;
      }
    };
    const timer = setTimeout(read, entered === initial ? 0 : TYPING_MS);
    return () => clearTimeout(timer);
  }, [entered]);
  const effect = preview.value?.of === entered ? preview.value : undefined;
  const { message, field: invalid, isConflict = false } = failure.value ?? {};
  const isBesideField = fields.some(({ name }) => name === invalid);
  // The dialog still has the state in which it was opened, so the same request would be refused again.
  const isBlocked = isRunning || isConflict || (hasPreview && effect === undefined);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (!isBlocked) failure.value = await run({ ...submitted(), ...effect?.params });
  };
  return (
    // A request that has been sent cannot be taken back, so nothing offers that.
    <Modal title={confirm} isLocked={isRunning} onClose={onClose}>
      <form onSubmit={submit}>
        {facts.length > 0 && <FactsView class="facts" facts={facts} />}
        {fields.map((field) => (
          <FieldInput
            key={field.name}
            field={field}
            values={values}
            error={field.name === invalid ? message : undefined}
          />
        ))}
        <div aria-live="polite">
          {effect !== undefined && !isConflict && (
            <p class={`notice ${effect.isWarning ? 'warning' : 'neutral'}`}>{effect.message}</p>
          )}
          {effect?.facts !== undefined && !isConflict && <FactsView class="facts" facts={effect.facts} />}
          {message !== undefined && !isBesideField && <p class="notice bad">{message}</p>}
        </div>
        <div class="actions">
          {isRunning ? (
            <span class="none">Working…</span>
          ) : (
            <button type="button" onClick={(event) => isRepeatedClick(event) || onClose()}>
              {isConflict ? 'Close' : 'Go back'}
            </button>
          )}
          <button
            type="submit"
            class="danger"
            aria-disabled={isBlocked}
            onClick={(event) => isRepeatedClick(event) && event.preventDefault()}
          >
            {action.label}
          </button>
        </div>
      </form>
    </Modal>
  );
}

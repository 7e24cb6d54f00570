import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Action, Params, Preview } from '../../views.ts';
import { fetchPreview } from '../requests.ts';
import { FieldInput, initialValues, submittedValues } from './fields.tsx';
import { isRepeatedClick, Modal } from './modal.tsx';
import { useScope } from './scope.ts';
import { FactsView } from './value-view.tsx';

/** How long typing must pause before the preview is requested. */
const TYPING_MS = 250;

interface Props {
  readonly action: Action;
  readonly isRunning: boolean;
  /** Resolves with a message if the action has failed. */
  run(entered: Params): Promise<string | undefined>;
  onClose(): void;
}

/** Shows the effect of an action before it runs, and stays open with its input if it fails. */
export function ActionDialog({ action, isRunning, run, onClose }: Props): JSX.Element {
  const { route } = useScope();
  const { confirm = '', facts = [], fields = [], hasPreview = false } = action;
  const values = useSignal(initialValues(fields));
  const failure = useSignal<string | undefined>(undefined);
  const preview = useSignal<(Preview & { readonly of: Params }) | undefined>(undefined);
  const entered = values.value;
  useEffect(() => {
    failure.value = undefined;
    if (!hasPreview || fields.some(({ name, isRequired }) => isRequired === true && entered[name] === '')) return;
    const read = async (): Promise<void> => {
      try {
        const found = await fetchPreview(route.section, action, submittedValues(fields, entered));
        if (values.peek() === entered) preview.value = { ...found, of: entered };
      } catch (error) {
        if (values.peek() === entered) failure.value = (error as Error).message;
      }
    };
    const timer = setTimeout(read, TYPING_MS);
    return () => clearTimeout(timer);
  }, [entered]);
  const effect = preview.value?.of === entered ? preview.value : undefined;
  const isBlocked = isRunning || (hasPreview && effect === undefined);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (!isBlocked) failure.value = await run({ ...submittedValues(fields, entered), ...effect?.params });
  };
  return (
    <Modal title={confirm} onClose={onClose}>
      <form onSubmit={submit}>
        {facts.length > 0 && <FactsView class="facts" facts={facts} />}
        {fields.map((field) => (
          <FieldInput key={field.name} field={field} values={values} />
        ))}
        <div aria-live="polite">
          {effect !== undefined && <p class="notice neutral">{effect.message}</p>}
          {failure.value !== undefined && <p class="notice bad">{failure.value}</p>}
        </div>
        <div class="actions">
          <button type="button" onClick={(event) => isRepeatedClick(event) || onClose()}>
            Go back
          </button>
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

import { useComputed, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { Chart } from './chart.tsx';
import { ControlInput } from './control-input.tsx';
import type { InstantExperiment } from './experiment.ts';
import { Explanation, QuestionSection } from './question.tsx';
import { Figures, Summary } from './result.tsx';

/** An experiment that is computed synchronously, and again whenever a control changes. */
export function InstantView({ experiment }: { readonly experiment: InstantExperiment }): JSX.Element {
  const { controls, question } = experiment;
  const starts = useMemo(() => controls.map(({ start }) => start), [controls]);
  const guess = useSignal<number | undefined>(undefined);
  const values = useSignal<readonly number[]>(starts);
  const isOpen = question === undefined || guess.value !== undefined;
  const result = useComputed(() => experiment.run(...values.value));
  const correctAnswer = useComputed(() => experiment.run(...starts).answer);
  // A trade-off has no question, so its explanation appears after the user has moved a control.
  const isExplained = question === undefined ? values.value !== starts : isOpen;
  return (
    <div class="work">
      <QuestionSection words={experiment} guess={guess} correctAnswer={isExplained ? correctAnswer.value : undefined} />
      <section class="bench" aria-label="Try it">
        {!isOpen && <p class="wait">Choose an answer to run the experiment.</p>}
        {isOpen && (
          <>
            {controls.map((control, place) => (
              <ControlInput
                key={control.label}
                control={control}
                value={values.value[place]!}
                set={(value) => {
                  values.value = values.value.with(place, value);
                }}
              />
            ))}
            <p class="hint">
              <strong>Your turn:</strong> {experiment.hint}
            </p>
            <Summary result={result.value} />
            <Figures figures={result.value.figures} />
            <Chart picture={result.value.picture} />
          </>
        )}
      </section>
      <Explanation
        words={experiment}
        guess={guess.value}
        correctAnswer={isExplained ? correctAnswer.value : undefined}
      />
    </div>
  );
}

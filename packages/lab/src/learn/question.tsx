import type { Signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { ExperimentText, Question } from './experiment.ts';
import { SourceLinks } from './source-links.tsx';
import { haveTried } from './tried.ts';

/** Shows an experiment's situation and its question. */
export function QuestionSection({
  words: { situation, question },
  guess,
  correctAnswer,
}: {
  readonly words: ExperimentText;
  readonly guess: Signal<number | undefined>;
  /** The index of the correct answer. Undefined until it has been measured. */
  readonly correctAnswer: number | undefined;
}): JSX.Element {
  return (
    <section class="words ask">
      <p>{situation}</p>
      {question !== undefined && <Answers question={question} guess={guess} correctAnswer={correctAnswer} />}
    </section>
  );
}

/**
 * Shows the correct answer and the explanation after the measurement. It is placed after the experiment, also on a
 * phone.
 */
export function Explanation({
  words: { question, why, sources },
  guess,
  correctAnswer,
}: {
  readonly words: ExperimentText;
  readonly guess: number | undefined;
  readonly correctAnswer: number | undefined;
}): JSX.Element {
  const isOver = correctAnswer !== undefined;
  useEffect(() => {
    if (isOver) haveTried(location.hash.slice(1));
  }, [isOver]);
  return (
    <section class="words why">
      <div role="status">
        {correctAnswer !== undefined && question !== undefined && (
          <p>
            <strong>{guess === correctAnswer ? 'You were right.' : 'Not quite.'}</strong>{' '}
            {guess !== correctAnswer && `The answer is “${question.answers[correctAnswer]}”.`}
          </p>
        )}
        {correctAnswer !== undefined && <p>{why}</p>}
      </div>
      {correctAnswer !== undefined && <SourceLinks sources={sources} />}
    </section>
  );
}

function Answers({
  question: { text, answers },
  guess,
  correctAnswer,
}: {
  readonly question: Question;
  readonly guess: Signal<number | undefined>;
  readonly correctAnswer: number | undefined;
}): JSX.Element {
  return (
    <fieldset class="answers">
      <legend>{text}</legend>
      {answers.map((answer, place) => (
        <button
          key={answer}
          type="button"
          class={place === correctAnswer ? 'right' : undefined}
          aria-pressed={guess.value === place}
          // The guess cannot be changed once the answer is revealed.
          aria-disabled={correctAnswer !== undefined}
          onClick={() => {
            if (correctAnswer === undefined) guess.value = place;
          }}
        >
          {answer}
          {place === correctAnswer && (
            <small>{guess.value === correctAnswer ? 'Your guess, and correct' : 'Correct answer'}</small>
          )}
          {place === guess.value && place !== correctAnswer && <small>Your guess</small>}
        </button>
      ))}
    </fieldset>
  );
}
